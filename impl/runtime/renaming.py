"""Reading the data of a service whose classes have moved or have been renamed.

A journal knows a class by its name, and not by its module. So a class may move freely. If it is
renamed, the user must say so, as in ``--renamed Account=Balance``. Two classes may have the same
fields and mean different things, so a refusal only suggests the names.
"""

from collections.abc import Mapping
from dataclasses import replace

from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.disk.data_dir import NodeIdentity, RefusedError
from paxiom.impl.runtime.encoding.codec import Codec, incompatibility

Renamed = Mapping[str, str]  # the new name of each class, by its old name


def codec_of_stored_data(cluster: Cluster, identity: NodeIdentity, renamed: Renamed) -> Codec:
    """Return a codec that reads the stored classes as the present ones.

    Raises:
        RefusedError: A present class would misread the values of a stored one.
    """
    schemas = cluster.codec_of_service.schemas()
    kinds = {schema.name: schema.kind for schema in schemas}
    new_kinds: dict[str, str] = {}
    for schema in identity.schemas:
        name = renamed.get(schema.name, schema.name)
        if name != schema.name and schema.name in kinds:
            raise RefusedError(
                f"{schema.name} was renamed to {name}, but {cluster.name} has a class "
                f"{schema.name} again: use a freed name only in a later upgrade, without --renamed"
            )
        if kinds.get(name, schema.kind) != schema.kind:
            new_kinds[schema.kind] = kinds[name]
    stored = (replace(old, kind=new_kinds.get(old.kind, old.kind)) for old in identity.schemas)
    if problem := incompatibility(stored, schemas):
        raise RefusedError(f"{problem}: an upgrade may only append fields, with defaults")
    if not new_kinds:
        return cluster.codec
    codec = replace(cluster).codec  # a copy, since no peer may use the old names
    codec.accept_old_kinds(new_kinds)
    return codec


def advice_on_renaming(cluster: Cluster, identity: NodeIdentity, renamed: Renamed) -> str:
    """Return the options that would probably open the data, or "" if no class seems renamed."""
    present = {schema.name: schema for schema in cluster.codec_of_service.schemas()}
    added = present.keys() - {schema.name for schema in identity.schemas}
    suggested = dict(renamed)
    for old in identity.schemas:
        alike = [
            name
            for name in sorted(added)
            if present[name].form == old.form and set(old.names) <= set(present[name].names)
        ]
        if alike and renamed.get(old.name, old.name) not in present:
            suggested[old.name] = alike[0] if len(alike) == 1 else f"<{' or '.join(alike)}>"
    if not suggested:
        return ""
    pairs = ",".join(f"{old}={new}" for old, new in suggested.items())
    return (
        f". If classes were renamed, check these names, and give each node --upgrade --renamed "
        f"{pairs}, or upgrade=True, renamed={suggested}"
    )
