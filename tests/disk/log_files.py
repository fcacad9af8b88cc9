"""Reads and changes the files of append-only logs. node/disk/log_format.h and base/world/log_frame.h describe them."""

import ctypes
import dataclasses
import enum
import pathlib
import struct

FRAME_HEADER = struct.Struct("<QQII")  # checksum, synced, length, type
BATCH_FRAME = 1
NOTES_DATABASE = 16


class ItemType(enum.IntEnum):
    RECORD, MARK, COPY_BEGIN, COPY_OPS, COPY_END, LEFT, RULES, CLOSED, OUTDATED, SEALED = range(1, 11)
    DATED, POSITION, INHERITED, DICTIONARY, MEMORY = range(11, 16)  # A dated record is read as a RECORD.


FIXED_BYTES = {ItemType.OUTDATED: 8, ItemType.SEALED: 8, ItemType.POSITION: 16, ItemType.INHERITED: 48,
               ItemType.MEMORY: 8}


@dataclasses.dataclass
class Op:
    code: int
    database: int
    key: bytes
    payload: bytes
    offset: int  # of its code in the file


@dataclasses.dataclass
class Item:
    type: ItemType
    slot: int
    mark: int = 0
    ops: tuple = ()


class Reader:
    def __init__(self, data, offset):
        self.data, self.offset = data, offset

    def raw(self, size):
        self.offset += size
        return self.data[self.offset - size:self.offset]

    def number(self, size):
        return int.from_bytes(self.raw(size), "little")

    def varint(self):
        value = shift = 0
        while (byte := self.number(1)) >= 0x80:
            value, shift = value | (byte & 0x7f) << shift, shift + 7
        return value | byte << shift

    def string(self):
        return self.raw(self.varint())

    def ops(self):
        size = self.varint()
        end = self.offset + size
        while (offset := self.offset) < end:
            yield Op(self.number(1), self.number(1), self.string(), self.string(), offset)

    def skip_to_ops_of_record(self):
        _, _, _, number = (self.varint() for _ in range(4))
        if number != 0:
            self.raw(8)
            self.varint()
            for _ in range(self.varint()):
                self.raw(8)
                self.string()
            self.string()

    def item(self):
        item = Item(ItemType(self.number(1)), self.number(2))
        if item.type == ItemType.DATED:
            item.type, _, _ = ItemType.RECORD, self.varint(), self.varint()
        if item.type == ItemType.RECORD:
            self.skip_to_ops_of_record()
        if item.type in (ItemType.RECORD, ItemType.COPY_OPS):
            item.ops = tuple(self.ops())
        elif item.type == ItemType.MARK:
            item.mark, _ = self.number(8), self.raw(9)
        elif item.type in (ItemType.COPY_END, ItemType.RULES, ItemType.DICTIONARY):
            self.string()
        else:
            self.raw(FIXED_BYTES.get(item.type, 0))
        return item


def writer_and_number(path):
    writer, number = path.stem.split("-")[-2:]
    return int(writer, 16), int(number)


def files_of(directory):
    """The files of all logs below the directory. Those of one log are in their order."""
    return sorted(pathlib.Path(directory).rglob("*.aof"), key=writer_and_number)


def writers_in(directory):
    return {writer_and_number(path)[0] for path in files_of(directory)}


def _later_files(directory, old_writers):
    return [path for path in files_of(directory)
            for writer, number in [writer_and_number(path)] if writer not in old_writers and number > 1]


def has_begun_pass(directory, old_writers):
    """Whether a new process has begun to rewrite the slots that it has inherited. REQUIRES: its log is small."""
    return bool(_later_files(directory, old_writers))


def undo_pass(directory, old_writers):
    """Leaves the new logs as if the power had failed just before that. A small pass is too quick to be interrupted."""
    for path in _later_files(directory, old_writers):
        path.unlink()


def frames_of(data):
    """The type, the first byte and the end of each complete frame."""
    begin = 0
    while begin + FRAME_HEADER.size <= len(data):
        _, _, length, kind = FRAME_HEADER.unpack_from(data, begin)
        end = begin + FRAME_HEADER.size + length
        if end > len(data):
            return
        yield kind, begin, end
        begin = end


def items_in(data, frames):
    for kind, begin, end in frames:
        reader = Reader(data, begin + FRAME_HEADER.size + 8)  # after the time of the batch
        while kind == BATCH_FRAME and reader.offset < end:
            yield reader.item()


def items_of(path):
    data = path.read_bytes()
    return items_in(data, frames_of(data))


def last_mark(data):
    """The number of the last mark in the bytes of a file, or 0. Only the last frames are parsed."""
    marks = (max((item.mark for item in items_in(data, [frame])), default=0) for frame in [*frames_of(data)][::-1])
    return next(filter(None, marks), 0)


def replace_byte(path, offset, value):
    """Changes one byte, and gives its frame the checksum that makes the change valid."""
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
    xxh3.argtypes, xxh3.restype = (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64), ctypes.c_uint64
    data = bytearray(path.read_bytes())
    data[offset] = value
    begin, end = next((begin, end) for _, begin, end in frames_of(data) if offset < end)
    seed = (sum(writer_and_number(path)) * 0x9e3779b97f4a7c15 + begin) % 2 ** 64
    struct.pack_into("<Q", data, begin, xxh3(bytes(data[begin + 8:end]), end - begin - 8, seed))
    path.write_bytes(data)
