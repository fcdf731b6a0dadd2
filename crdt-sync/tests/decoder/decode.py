"""Decodes frames and states as PROTOCOL.md describes them, and prints JSON.

python3 decode.py stream.v1.txt datagram.v1.txt ...      (each line: a name and a frame in hex)
python3 decode.py or-set.state.hex ...                   (a state in hex)

It reads every kind of frame, store and value. It reads what is well-formed and checks no canonical forms. It uses the
standard library alone.
"""
import json, os, struct, sys

ROLES = ["Replica", "Tab"]
MODES = ["Immediate", "Fifo", "Causal"]
PLANS = ["Ask", "Log", "Sketch", "LiveSet", "Whole", "Edges"]
REFUSALS = ["Version", "Schema", "Mode", "IdInUse", "RetiredId", "Malformed", "Busy", "Unsupported", "Forbidden"]
FATES = ["Chosen", "Passed", "Dropped", "Busy", "Forgotten"]
VERDICTS = ["Yes", "Late", "OtherVoters", "NoVote", "Busy"]
CANCELS = ["Idle", "Busy", "Incomplete", "OutOfTurn", "TooLarge", "Superseded", "Partial"]


def unzigzag(n):
    return n >> 1 ^ -(n & 1)


class Reader:
    def __init__(self, data, ids):
        self.data, self.at, self.ids = data, 0, ids
        self.origin = None                      # (id, counter) before which columns of dots start

    def raw(self, n):
        if self.at + n > len(self.data):
            raise ValueError("the frame ends too early")
        self.at += n
        return self.data[self.at - n:self.at]

    def byte(self):
        return self.raw(1)[0]

    def int(self):                              # varint, the lowest seven bits first
        n, shift = 0, 0
        while True:
            b = self.byte()
            n |= (b & 127) << shift
            if b < 128:
                return n
            shift += 7

    def fixed(self, n):
        return int.from_bytes(self.raw(n), "little")

    def bytes(self):
        return self.raw(self.int())

    def id(self):
        return self.ids[self.int()]

    def any_id(self):
        return self.ids[at - 1] if (at := self.int()) else self.raw(16).hex()

    # Sets of dots: { id: [[first, last], ...] }

    def dots(self):
        rows = {}
        for _ in range(self.int()):
            runs = rows.setdefault(self.id(), [])
            last = self.int()
            if last:
                runs.append([1, last])
            for _ in range(self.int()):
                first = last + 2 + self.int()
                last = first + self.int()
                runs.append([first, last])
        return rows

    def few_dots(self):
        head = self.int()
        if head & 1:
            return self.dots()
        rows = {}
        for _ in range(head >> 1):
            replica, counter = self.id(), self.int()
            rows[replica] = [[counter, counter]]
        return rows

    def frontier(self, received):
        bits, rest = int.from_bytes(self.bytes(), "little"), self.few_dots()
        for at, replica in enumerate(sorted(received)):
            if bits >> at & 1:
                last = received[replica][-1][1]
                rest[replica] = join(rest.get(replica, []) + [[last, last]])
        return rest

    def live_set(self):
        rows = {}
        for _ in range(self.int()):
            replica, at, head = self.id(), self.int(), self.int()
            if head & 1:
                bits = int.from_bytes(self.raw(head >> 1), "little")
                rows[replica] = join([[at + i, at + i] for i in range(bits.bit_length()) if bits >> i & 1])
                continue
            runs = rows[replica] = []
            for nth in range(head >> 1):
                if nth:
                    at += 2 + self.int()
                runs.append([at, at + self.int()])
                at = runs[-1][1]
        return rows

    # Stores: for each of `count` stores a list of [id, counter, the way to it..., what is there]

    def root(self):
        kind = self.byte()
        entries = self.store(kind, 1)[0] if kind else []
        return sorted(entries, key=lambda entry: (entry[0], entry[1]))

    def store(self, kind, count):
        if kind == 14:                          # a struct: field by field
            stores = [[] for _ in range(count)]
            fields = self.int()
            for _ in range(fields):
                name, field = self.bytes().decode(), self.byte()
                if min(fields, count) > 256:
                    has = []
                    for _ in range(self.int()):
                        has.append((has[-1] + 1 if has else 0) + self.int())
                else:
                    has = [at for at in range(count) if count == 1 or self.byte()]
                for at, entries in zip(has, self.store(field, len(has))):
                    stores[at] += [[*entry[:2], name, *entry[2:]] for entry in entries]
            return stores
        if kind in (12, 15):                    # a map: keys, then values
            sizes = [self.int() for _ in range(count)]
            keys, values = self.column(sum(sizes)), []
            while len(values) < sum(sizes):     # stretches of one kind
                stretch = self.int()
                values += self.store(self.byte(), stretch)
            pairs = iter(zip(keys, values))
            return [[[*entry[:2], key, *entry[2:]] for key, entries in (next(pairs) for _ in range(size))
                     for entry in entries] for size in sizes]
        if kind == 16:                          # a text: each character with its position
            stores = self.sequences(count)
            if self.byte():
                raise ValueError("a text with marks")
            return [[[*dot, at, letter] for (dot, at), letter in zip(dots, self.bytes().decode())] for dots in stores]
        if kind == 17:
            return self.lists(count)
        if kind == 18:
            return self.trees(count)
        if kind == 19:
            return self.rich_texts(count)
        sizes = [self.int() for _ in range(count)] if kind == 13 else []
        keys = self.column(sum(sizes)) if sizes else []
        stores = self.store_dots(len(keys) if kind == 13 else count)
        total = sum(map(len, stores))
        if kind == 1:                           # counters of totals: one row for each replica
            values = [[total] for total in self.column(total)]
        elif kind == 2:
            values = list(map(list, zip(self.column(total), self.column(total))))
        elif kind == 3:                         # minted, spent, and what was given to whom, or taken
            values = list(map(list, zip(self.column(total), self.column(total))))
            for value in values:
                value.append([[self.raw(16).hex(), self.int() or -self.int()] for _ in range(self.int())])
        elif kind in (7, 8):                    # flags
            values = [[] if kind == 7 else [self.byte() == 1] for _ in range(total)]
        elif kind == 11:                        # a set in which removals win: whether each is an insertion
            values = [[element] for element in self.elements(total)]
            for value in values:
                value.append(self.byte() == 1)
        elif kind == 13:                        # a last-writer map: writes of each key, some of them of nothing
            stamps = list(zip(self.packed(total), self.packed(total)))
            written = [self.byte() == 1 for _ in range(total)]
            fresh = iter(self.column(sum(written)))
            values = iter([list(stamp), next(fresh) if there else None] for stamp, there in zip(stamps, written))
            rows = iter([[*dot, key, *next(values)] for dot in dots] for key, dots in zip(keys, stores))
            return [[entry for _ in range(size) for entry in next(rows)] for size in sizes]
        elif kind == 4:                           # a counter: runs of equal amounts
            amounts = []
            while len(amounts) < total:
                amount = unzigzag(self.int())
                amounts += [amount] * (1 + self.int())
            values = [[amount] for amount in amounts]
        elif kind == 5:                         # a last-writer register: stamps, then values
            stamps = list(zip(self.packed(total), self.packed(total)))
            values = [[list(stamp), value] for stamp, value in zip(stamps, self.column(total))]
        elif kind in (6, 9, 10):                # a multi-value register, sets
            values = [[value] for value in (self.column(total) if kind == 6 else self.elements(total))]
        else:
            raise ValueError(f"there are no stores of kind {kind}")
        values = iter(values)
        return [[[*dot, *next(values)] for dot in dots] for dots in stores]

    def sequences(self, count):                 # of each, the dots of its elements in their order
        replicas = [self.any_id() for _ in range(self.int())]
        return [self.sequence(replicas) for _ in range(count)]

    def sequence(self, replicas):
        heads, replica, counter = [], 0, 0
        for _ in range(self.int()):
            head = self.int()
            replica, counter = (replica + (head >> 1), self.int()) if head & 1 else (replica, counter + (head >> 1))
            heads.append((replicas[replica], counter))
        branches, elements = {}, []
        for number, head in enumerate(heads, 1):
            above, hook = number - unzigzag(self.int()), self.int()
            steps = unzigzag(self.int()) if hook & 1 else 0
            fraction = int(f"{self.int():040b}"[::-1], 2) if steps & 1 else 0
            side = 0 if hook & 3 == 3 and not steps else 1 if hook & 2 else -1
            branches[number] = above, (hook >> 2, side, steps >> 1, fraction, head)
            size, end = self.int(), 0
            for gap, length in [(self.int(), self.int() + 1) for _ in range(size >> 1)] if size & 1 else [(0, size >> 1)]:
                end += gap + length
                elements += [(number, index, (head[0], head[1] + index)) for index in range(end - length, end)]

        def name(number, index):
            above, (first, side, *_) = branches[number]
            number, way = (number, [(index, 0)]) if side else (above, [(first + index, 0)])
            while number:
                number, step = branches[number]
                way.append(step)
            return tuple(way[::-1])
        places = {}
        for number, index, dot in elements:
            places.setdefault(name(number, index), []).append(dot)
        dots = [sorted(places[place]) for place in sorted(places)]
        covered = [(dot, at) for at, here in enumerate(dots) for dot in here[:-1]]
        return [(here[-1], at) for at, here in enumerate(dots)] + covered   # each dot with its position

    def lists(self, count):                     # each entry with the position of the element that inserted its item
        places = [(of, at, dot, self.byte()) for of, dots in enumerate(self.sequences(count)) for dot, at in dots]
        stores, having = [[] for _ in range(count)], lambda bit: [place[:3] for place in places if place[3] >> bit & 1]
        for of, at, dot in having(0):
            stores[of].append([*dot, at])
        for of, at, dot in having(2):
            stores[of].append([*dot, at - unzigzag(self.int()), {"moved to": at}])
        for bit, kind in [(3, 7), (1, 12)]:     # what keeps an item there, and its data
            items = having(bit)
            for (of, at, _), entries in zip(items, self.store(kind, len(items)) if items else []):
                stores[of] += [[*entry[:2], at, *entry[3:]] for entry in entries]
        return stores

    def trees(self, count):                     # each entry with the id of its node
        replicas, stores, full, node = [], [[] for _ in range(count)], [], None

        def dot(base):
            head = unzigzag(self.int())
            if not head & 1:
                return base[0], base[1] + (head >> 1)
            if head >> 1 == len(replicas):
                replicas.append(self.any_id())
            return replicas[head >> 1], self.int()

        def digit(edge):
            head = unzigzag(self.int())
            fraction = int(f"{self.int():032b}"[::-1], 2) if head & 2 else 0
            replica, counter = dot(edge)
            return head >> 2 << 32 | fraction, replica, -counter if head & 1 else counter
        for store in stores:
            for _ in range(self.int()):
                node, edges = dot(node), self.int()
                for _ in range(edges >> 1):
                    head = self.int()
                    own, rank = dot(node) if head & 8 else node, self.int() if head & 4 else 0
                    parent = dot(node) if head & 2 else ["root", "bin"][head & 1]
                    store.append([*own, node, rank, parent, [digit(own) for _ in range(1 + (head >> 4))]])
                if edges & 1:
                    full.append((store, node))
        for (store, node), entries in zip(full, self.store(12, len(full)) if full else []):
            store += [[*entry[:2], node, *entry[3:]] for entry in entries]
        return stores

    def rich_texts(self, count):                # each entry with the id of its flow
        stores, flows = [[] for _ in range(count)], []
        for store in stores:
            flow = ""
            for _ in range(self.int()):
                flow = flow[:self.int()] + self.bytes().decode()
                flows.append((store, flow, self.byte()))

        def part(bit, read):
            having = [at for at, (_, _, parts) in enumerate(flows) if parts & bit]
            return dict(zip(having, read(len(having)) if having else []))
        texts, places, styles = part(1, lambda n: self.store(16, n)), part(4, self.sequences), part(2, self.store_dots)
        for at, (store, flow, _) in enumerate(flows):
            store += [[*entry[:2], flow, *entry[2:]] for entry in texts.get(at, [])]
            index = 0
            for dot in styles.get(at, []):
                shape = self.byte()
                store.append([*dot, flow, shape, self.int(), self.bytes().decode(), self.value()])
                for _ in range([0, 0, 1, 2, 2, 3][shape]):
                    index += unzigzag(self.int())
                    store[-1].append(places[at][index][0])
        return stores

    def elements(self, total):                  # of sets: one under several dots is written once
        repeats = {}
        if self.data[self.at] == 0x80:
            self.byte()
            for _ in range(self.int()):
                at = self.int()
                repeats[at] = at - self.int()
        fresh, all = iter(self.column(total - len(repeats))), []
        for at in range(total):
            all.append(all[repeats[at]] if at in repeats else next(fresh))
        return all

    def store_dots(self, count):
        if count > 1 and self.byte():           # packed: one dot each
            return [[(self.ids[i], c)] for i, c in zip(self.packed(count), self.packed(count))]
        stores, (replica, last) = [], self.origin or (self.ids[0], 0)
        for _ in range(count):
            dots, more = [], True
            while more:
                b = self.byte()
                gap, size, more = b >> 4 & 7, (b & 15) + 1, b < 128
                first = last + 1 + gap
                if gap == 7:
                    gap = self.int()
                    if gap & 1:
                        replica, first = self.ids[gap >> 1], 1 + self.int()
                    else:
                        first += gap >> 1
                last = first + size - 1
                dots += [(replica, counter) for counter in range(first, last + 1)]
            stores.append(dots)
        return stores

    def packed(self, count):
        base, width = self.int(), self.byte()
        bits = int.from_bytes(self.raw((width * count + 7) // 8), "little")
        return [base + (bits >> at * width & (1 << width) - 1) for at in range(count)]

    def column(self, count):
        tag = self.byte()
        if tag == 0:
            return [self.value() for _ in range(count)]
        if tag in (1, 2, 3, 4):
            return [self.fixed(1 << tag - 1) for _ in range(count)]
        if tag in (5, 6):
            return [self.int() if tag == 5 else unzigzag(self.int()) for _ in range(count)]
        if tag in (7, 9):
            size = self.int()
            texts = [self.raw(size) for _ in range(count)]
        elif tag in (8, 10):
            texts = [self.bytes() for _ in range(count)]
        elif tag == 11:
            return [self.byte() == 1 for _ in range(count)]
        elif tag == 12:
            return [self.float() for _ in range(count)]
        else:
            raise ValueError(f"there are no columns with tag {tag}")
        return [text.decode() if tag < 9 else list(text) for text in texts]

    def value(self):
        tag = self.byte()
        if tag < 3:
            return [None, False, True][tag]
        if tag < 5:
            return self.int() if tag == 3 else ~self.int()
        if tag == 5:
            return self.float()
        if tag in (6, 7):
            return self.bytes().decode() if tag == 6 else list(self.bytes())
        if tag == 8:
            return [self.value() for _ in range(self.int())]
        if tag == 9:
            return {self.bytes().decode(): self.value() for _ in range(self.int())}
        raise ValueError(f"there are no values with tag {tag}")

    def float(self):
        return struct.unpack("<d", self.raw(8))[0]

    # Messages

    def extensions(self):
        return [[self.int(), list(self.bytes())] for _ in range(self.int())]

    def record(self, before):
        head = self.byte()
        replica, first = (before[0], before[1] + 1) if head & 2 else (self.id(), self.int())
        last = first if head & 4 else first + self.int()
        time = [before[2] + unzigzag(self.int()), self.int()]
        after = self.few_dots() if head & 8 else {}
        if head & 1:
            payload = {"retire": [self.id(), self.int()]}
        else:
            retired = self.few_dots()
            self.origin = (replica, first - 1)
            payload = {"retired": retired, "entries": self.root()}
            self.origin = None
        extensions = self.extensions() if head & 16 else []
        before[:] = replica, last, time[0]
        return {"own": [replica, first, last], "after": after, "time": time, "payload": payload,
                "extensions": extensions}

    def summary(self, repair):
        has, plan = self.byte(), PLANS[self.byte()]
        base = self.fixed(8) if has & 1 else None
        received = self.dots()
        ahead = self.dots() if has & 2 else {}
        frontier, live_count = self.frontier(received), self.int()
        staged = self.dots() if has & 4 else {}
        retired = [self.int(), self.fixed(8)] if has & 8 else [0, 0]
        sketch_key = self.fixed(8) if has & 16 else 0
        return {"repair": repair, "plan": plan, "base": base, "received": received, "ahead": ahead,
                "frontier": frontier, "live_count": live_count, "staged": staged, "retired": retired,
                "sketch_key": sketch_key, "left_out": self.dots() if has & 32 else None}

    def ballot(self):
        return [self.int(), self.id()]

    def slot(self, kind):                       # who gets the next commit
        before = [None, 0, 0]
        if kind == 28:
            call, hops, within = self.int(), self.byte(), self.int()
            return {"call": call, "hops": hops, "within_ms": within, "record": self.record(before)}
        if kind == 29:
            return {"call": self.int(), "fate": FATES[self.byte()]}
        ballot = self.ballot()
        if kind == 30:
            return {"ballot": ballot, "voters": self.fixed(4)}
        if kind == 31:
            has, at = self.byte(), self.int()
            accepted = [self.ballot(), self.record(before)] if has & 1 else None
            return {"ballot": ballot, "at": at, "accepted": accepted, "is_doubted": has & 2 != 0}
        if kind == 32:
            return {"ballot": ballot, "voters": self.fixed(4), "record": self.record(before)}
        reply = ["Accepted", "Outbid", "Decided"][self.byte()]
        return {"ballot": ballot, "reply": [reply, self.ballot() if reply == "Outbid" else self.int()]}

    def body(self, kind, scope):
        if kind == 0:
            return {"versions": [self.byte(), self.byte()], "features": self.int(), "replica": self.id(),
                    "former": self.id(), "role": ROLES[self.byte()], "instance": self.fixed(8), "frame_bytes_max": self.int(),
                    "scope": scope, "schema": self.int(), "mode": MODES[self.byte()]}
        if kind == 1:
            return {"reason": REFUSALS[self.byte()], "kind": self.byte(), "detail": self.bytes().decode()}
        if kind == 2:
            before = [None, 0, 0]
            return [self.record(before) for _ in range(self.int())]
        if kind in (3, 4, 5):
            return self.dots()
        if kind in (6, 7):
            return [self.id() for _ in range(self.int())]
        if kind == 22:
            return None
        if kind in (18, 19):
            return [[self.id(), self.dots() if kind == 18 else self.int()] for _ in range(self.int())]
        if kind in (20, 21, 25):
            return list(self.bytes())
        if kind in (23, 24):
            return {"replica": self.id(), "next" if kind == 23 else "last": self.int()}
        if kind == 26:
            call, has, within = self.int(), self.byte(), self.int()
            need = self.few_dots() if has & 1 else {}
            voters = self.fixed(4) if has & 4 else None
            pass_to = [self.id() for _ in range(self.int())] if has & 16 else []
            return {"call": call, "within_ms": within, "need": need, "tell": has & 2 != 0, "slot": has & 8 != 0,
                    "voters": voters, "pass_to": pass_to}
        if kind == 27:
            call, code = self.int(), self.byte()
            of = self.id() if code & 128 else None
            return {"call": call, "verdict": VERDICTS[code & 127], "of": of, "frontier": self.few_dots()}
        if 28 <= kind <= 33:
            return self.slot(kind)
        if kind == 34:
            return {"of": self.id(), "to": self.id(), "hops": self.byte(), "granted": self.int(), "amount": self.int(),
                    "entry": self.root()}
        if kind == 128:
            return {"replica": self.id(), "nonce": self.fixed(8), "last": self.int()}
        repair = self.int()
        if kind == 8:
            hashes, has = [self.fixed(8), self.fixed(8)], self.byte()
            return {"repair": repair, "received_hash": hashes[0], "state_hash": hashes[1],
                    "summary": self.summary(repair) if has & 1 else None,
                    "content_hash": f"{self.fixed(16):032x}" if has & 2 else None}
        if kind == 9:
            return {"repair": repair}
        if kind == 10:
            return self.summary(repair)
        if kind == 11:
            return {"repair": repair, "index": self.int(), "entries": self.root()}
        if kind == 12:
            start, head = self.int(), self.int()
            width = 16 if head & 1 else 8
            cells = [[f"{self.fixed(width):032x}", self.fixed(4), self.byte()] for _ in range(head >> 1)]
            return {"repair": repair, "from": start, "cells": cells}
        if kind == 13:
            return {"repair": repair, "live": self.live_set()}
        if kind == 14:
            return {"repair": repair, "from": self.int(), "count": self.int()}
        if kind == 15:
            has = self.byte()
            names = ["since", "since_ahead", "frontier", "kept", "retired"]
            sets = {name: self.few_dots() if has >> bit & 1 else {} for bit, name in enumerate(names)}
            count, of = (self.int(), self.fixed(8)) if has >> 5 & 1 else (0, 0)
            return {"repair": repair, **sets, "entry_count": count, "entry_hash": of,
                    "check": self.fixed(8) if has >> 6 & 1 else 0}
        if kind == 16:
            return {"repair": repair, "check": self.fixed(8) if self.byte() else 0}
        if kind == 17:
            return {"repair": repair, "reason": CANCELS[self.byte()]}
        raise ValueError(f"frames of kind {kind} are not known")


def join(runs):
    """Runs that touch, as one."""
    joined = []
    for first, last in sorted(runs):
        if joined and joined[-1][1] + 1 == first:
            joined[-1][1] = last
        else:
            joined.append([first, last])
    return joined


class Past:
    """What the packed frames of a stream have carried."""

    def __init__(self):
        self.bytes, self.distance, self.frames = bytearray(), 0, 0

    def unpack(self, data):
        reader, start = Reader(data, []), len(self.bytes)
        version, kind, flags, number = reader.raw(4)
        if number != self.frames % 256:
            raise ValueError("a packed frame is missing")
        self.frames += 1
        while reader.at < len(data):
            head = reader.int()
            if head & 4:
                self.distance = reader.int()
            for _ in range(head >> 3):
                self.bytes.append(self.bytes[-self.distance])
            self.bytes += reader.raw(3 + reader.int() if head & 3 == 3 else head & 3)
        return bytes([version, kind, flags & ~16]) + self.bytes[start:]


def frame(data, ids, past, is_stream):
    data = data[:-4]                            # the check, which is not looked at here
    if data[2] & 16:
        data = past.unpack(data)
    reader = Reader(data, ids)
    version, kind, flags = reader.raw(3)
    if version != 1 or flags & ~15:
        raise ValueError(f"version {version}, flags {flags}")
    scope = reader.raw(16).hex() if flags & 1 else None
    if not is_stream or flags & 4:
        ids.clear()
    for _ in range(reader.int() if flags & 2 else 0):
        if reader.byte() != 0:
            raise ValueError("an id of another kind")
        ids.append(reader.raw(16).hex())
    message = {"kind": kind, "body": reader.body(kind, scope)}
    if flags & 8:
        reader.extensions()
    if reader.at != len(data):
        raise ValueError("bytes are left over")
    return message


def state(data):
    """A state alone: a table of ids, what was seen, and what is live."""
    reader = Reader(data, [])
    format, head = reader.raw(2)
    if format not in (0xc1, 0xc2) or head >> 5:
        raise ValueError("this is no state of version 1 or 2")
    count = head if head < 31 else 31 + reader.int()
    reader.ids += [reader.raw(16).hex() for _ in range(count)]
    seen, entries = reader.dots(), reader.root()
    if reader.at != len(data):
        raise ValueError("bytes are left over")
    return {"seen": seen, "live": join_dots((entry[0], entry[1]) for entry in entries), "entries": repr(entries)}


def join_dots(dots):
    rows = {}
    for replica, counter in dots:
        rows.setdefault(replica, []).append([counter, counter])
    return {replica: join(runs) for replica, runs in rows.items()}


def main():
    links = {}
    for path in sys.argv[1:]:
        if path.endswith(".hex"):
            with open(path) as text:
                links[os.path.basename(path)] = state(bytes.fromhex(text.read()))
            continue
        link, ids, past = os.path.basename(path).split(".")[0], [], Past()
        with open(path) as lines:
            frames = [line.split() for line in lines]
        links[link] = [[name, frame(bytes.fromhex(data), ids, past, link.startswith("stream"))] for name, data in frames]
    json.dump(links, sys.stdout)


main()
