"""Canonicalization: mapping a state to the representative of its orbit."""

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.kernel.images import (
    make_element_images,
    make_missing_images,
    make_profiles,
)
from paxiom.model_check.explore.engine.kernel.symmetry import Group, least_image, new_scratch
from paxiom.model_check.explore.engine.tables.interning import Interner
from paxiom.model_check.explore.engine.tables.native import NativeTables


class Canonicalizer:
    """Maintains the tables from which the kernel computes representatives."""

    def __init__(self, group: Group, native: NativeTables, objects: Interner) -> None:
        self.group = group
        self._native = native
        self._objects = objects
        self._scratch = new_scratch(native.slots, native.labels)

    def representative(self, ids: NDArray[np.uint32]) -> NDArray[np.uint32]:
        """Return the component indices of the representative of a state."""
        native = self._native
        if native.labels:
            return self.make_missing_images(ids.reshape(1, -1))
        best = np.empty_like(ids)
        least_image(native.arrays, self.group.origins, ids, best)
        return best

    def index_components(self) -> None:
        """Compute the images of new components, or their profiles if the group is large."""
        native = self._native
        objects = self._objects
        if not objects.symmetry:
            return
        locals_ = objects.local_images
        envelopes = objects.envelope_images
        locals_.extend(len(objects.locals))
        envelopes.extend(len(objects.envelopes))
        if native.elements > 1:
            while full := make_element_images(
                native.arrays,
                native.slots,
                objects.delivery,
                self.group,
                locals_.by_element,
                envelopes.by_element,
                native.scratch,
            ):
                native.grow(full)
        if native.labels:
            make_profiles(
                native.arrays,
                native.labels,
                objects.delivery,
                locals_.roles,
                locals_.masks,
                envelopes.roles,
                envelopes.masks,
            )

    def make_missing_images(self, states: NDArray[np.uint32]) -> NDArray[np.uint32]:
        """Compute the images needed to canonicalize ``states``.

        Returns the representative of the last state.
        """
        native = self._native
        objects = self._objects
        done = 0
        best = np.zeros(native.slots, np.uint32)
        while done < len(states):
            done, full = make_missing_images(
                native.arrays,
                native.slots,
                objects.delivery,
                self.group,
                objects.local_images.by_transposition,
                objects.envelope_images.by_transposition,
                states,
                done,
                best,
                self._scratch,
                native.scratch,
            )
            native.grow(full)
        self.index_components()
        return best
