"""The order of a step's effects, and the subsets of them that a fault can leave.

A handler returns its effects as one list, but not all of that order is real. A node must finish a
write before it sends the next message, whereas messages to different nodes travel independently.

Consecutive messages form a *batch*, and any other effect is a batch of its own. The messages of a
batch to one receiver form a *channel*. Batches take effect in order, and so do the messages of one
channel. For example, ``Persist(vote), Send(n2, ask), Send(n3, ask)`` has two batches, and the
second has two channels. A crash may leave nothing, the write alone, or the write and one message.

:func:`partial_effects` lists those subsets. Nothing in this module reads a model.
"""

from collections.abc import Hashable, Iterable, Iterator
from itertools import chain, groupby, product, zip_longest

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Apply, Effect, Restore, Send
from paxiom.model_check.model.events import OutOfOrder


def batches_of(effects: Iterable[Effect]) -> Iterator[tuple[Effect, ...]]:
    """Yield batches: consecutive messages form one batch, and any other effect is its own batch."""
    for are_sends, group in groupby(effects, lambda member: isinstance(member, Send)):
        batch = tuple(group)
        if are_sends:
            yield batch
        else:
            for effect in batch:
                yield (effect,)


def by_channel(batch: Iterable[Effect]) -> dict[NodeId | None, list[Effect]]:
    """Split a batch into one channel per receiver. Order matters only within a channel."""
    channels: dict[NodeId | None, list[Effect]] = {}
    for effect in batch:
        channels.setdefault(effect.to if isinstance(effect, Send) else None, []).append(effect)
    return channels


def interleaved[Value: Hashable](channels: Iterable[Iterable[Value]]) -> tuple[Value, ...]:
    """Return the first item of each channel, then the second of each, and so on."""
    return tuple(item for items in zip_longest(*channels) for item in items if item is not None)


def sort_concurrent(nodes: tuple[NodeId, ...], effects: Iterable[Effect]) -> tuple[Effect, ...]:
    """Put consecutive messages in a canonical order, keeping the order of each channel.

    The channels are interleaved: the messages "c" to n3, "a" to n2 and "b" to n2 become a, c, b.
    """
    effects = tuple(effects)
    if len([effect for effect in effects if isinstance(effect, Send)]) <= 1:  # the common case
        return effects
    result: list[Effect] = []
    for channels in map(by_channel, batches_of(effects)):
        result += interleaved(channels[to] for to in (None, *nodes) if to in channels)
    return tuple(result)


def partial_effects(effects: tuple[Effect, ...]) -> Iterator[tuple[Effect, ...]]:
    """Yield each subset of ``effects`` that may have been executed when a fault occurs.

    Batches are executed in order. In the batch that the fault interrupts, any prefix of each
    channel's messages may have been sent. The whole of ``effects`` is never among the subsets.
    """
    before: tuple[Effect, ...] = ()
    for batch in batches_of(effects):
        yield before
        if len(batch) > 1:
            for indexes in _partial_batches(batch):
                yield (*before, *[batch[index] for index in indexes])
        before += batch


def _partial_batches(batch: tuple[Effect, ...]) -> list[list[int]]:
    """List each way to send some but not all messages of a batch, as indexes, shortest first.

    For messages to n2, n2 and n3, the ways are [0], [2], [0, 1] and [0, 2]. There is no [1],
    because the second message to n2 cannot get out without the first.
    """
    receivers = [effect.to if isinstance(effect, Send) else None for effect in batch]
    prefixes_by_channel = []
    for receiver in by_channel(batch):
        channel = [index for index, to in enumerate(receivers) if to == receiver]
        prefixes_by_channel.append([channel[:length] for length in range(len(channel) + 1)])
    selections = sorted(sorted(chain(*prefixes)) for prefixes in product(*prefixes_by_channel))
    _none, *some, _all = sorted(selections, key=len)
    return some


def out_of_order(applied: int, effects: Iterable[Effect]) -> Iterator[OutOfOrder]:
    """Yield a ghost effect for each Apply whose index does not follow the previous index.

    A ghost effect is one that no handler has returned, and that only the monitor receives.
    ``applied`` is the last index that was applied before ``effects``.
    """
    for effect in effects:
        if isinstance(effect, Apply) and effect.index != applied + 1:
            yield OutOfOrder(effect.index, applied + 1)
        if isinstance(effect, Apply | Restore):
            applied = effect.index
