"""Each kind of channel agrees with a plain list of the messages in flight."""

from collections import Counter
from itertools import product
from random import Random

import pytest

from paxiom import Delivery, node_ids
from paxiom.model_check.semantics.channels import Duplicating, Fifo, Once
from paxiom.model_check.semantics.declarations import Envelope

NODES = node_ids(2)
ENVELOPES = [Envelope(*parts) for parts in product(NODES, NODES, "ab")]
KINDS = {Delivery.ONCE: Once(), Delivery.DUPLICATING: Duplicating(), Delivery.FIFO: Fifo()}


def deliverable(delivery, sent):
    if delivery is not Delivery.FIFO:
        return set(sent)
    oldest = {(envelope.source, envelope.to): envelope for envelope in reversed(sent)}
    return set(oldest.values())


def behaviour(delivery, random):
    """Send, deliver and lose messages; yield each flight with the list that it stands for."""
    channels = KINDS[delivery]
    flight, sent = frozenset(), []
    for _ in range(200):
        due = [envelope for envelope in ENVELOPES if envelope in deliverable(delivery, sent)]
        if not due or random.random() < 0.35:
            new = random.choices(ENVELOPES, k=2)
            flight, sent = channels.add(flight, new), sent + new
            if delivery is Delivery.DUPLICATING:
                sent = list(dict.fromkeys(sent))
        else:
            envelope, is_lost = random.choice(due), random.random() < 0.5
            flight = (channels.remove if is_lost else channels.after_delivery)(flight, envelope)
            if is_lost or delivery is not Delivery.DUPLICATING:
                sent.remove(envelope)
        yield flight, sent


@pytest.mark.parametrize("delivery", list(Delivery))
def test_a_flight_has_the_messages_of_the_list(delivery):
    channels = KINDS[delivery]
    for flight, sent in behaviour(delivery, Random(0)):  # noqa: S311 - seeded
        due = deliverable(delivery, sent)
        backlogs = (to for to, size in channels.backlogs(flight) for _ in range(size))

        assert flight == channels.add(frozenset(), sent)
        assert Counter(channels.envelopes(flight)) == Counter(sent)
        assert Counter(backlogs) == Counter(envelope.to for envelope in sent)
        for node in NODES:
            assert set(channels.next_to(flight, node)) == {one for one in due if one.to == node}
        for envelope in ENVELOPES:
            assert channels.is_next(flight, envelope) == (envelope in due)
            assert channels.copies(flight, envelope) == sent.count(envelope)


@pytest.mark.parametrize("delivery", list(Delivery))
def test_narrowing_neither_blocks_nor_frees_a_wanted_message(delivery):
    channels = KINDS[delivery]
    wanted = [envelope for envelope in ENVELOPES if envelope.message == "a"]
    for flight, _ in behaviour(delivery, Random(1)):  # noqa: S311 - seeded
        narrowed = channels.narrowed(flight, wanted.__contains__)

        for envelope in wanted:
            assert channels.is_next(narrowed, envelope) == channels.is_next(flight, envelope)
        if delivery is not Delivery.FIFO:
            assert set(channels.envelopes(narrowed)) <= set(wanted)
