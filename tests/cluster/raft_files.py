"""Reads the directory of a coordinator. raft/storage/log_format.h describes its files."""

import pathlib


def snapshot_index(directory: pathlib.Path) -> int:
    """Returns the last log index of the newest finished snapshot below the directory, or 0 if there is none."""
    indexes = [int(path.stem.removeprefix("snapshot-"), 16) for path in directory.glob("**/snapshot-*.snap")]
    for path in directory.glob("**/log.[01]"):
        with path.open("rb") as file:
            indexes.append(int.from_bytes(file.read(40)[32:], "little"))
    return max(indexes, default=0)
