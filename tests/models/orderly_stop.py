#!/usr/bin/env python3
"""A model of the orderly stop and the next start (docs/design/persistence.md): one slot, two nodes, all schedules.

The coordinators are one durable table that may rest for any time. Nodes hear of it late, are killed at any moment, and
may get an old disk back. A stop may be taken back. The model finds no violation, and one for each rule left out.
"""

import sys
from collections import namedtuple

# `sealed`: nothing is served under `epoch`. `held`: `next` is never activated. `noted`: who is known to have saved.
Table = namedtuple("Table", "epoch chain next next_chain sealed held noted")
# `data`: (epoch, value) or None. `promised`: the greatest epoch that it has stated. `file`: (epoch, value, synced).
Node = namedtuple("Node", "data promised file old_file")
# `safe`: the value that the note vouches for.
State = namedtuple("State", "table nodes acknowledged safe faults")
RULES = ("sealed-epoch", "saved-is-synced", "held-epoch", "files-by-epoch", "void-at-activation")
EPOCH_MAX, WRITES_MAX, FAULTS_MAX = 5, 1, 1


def with_node(state, i, **changes):
    return state._replace(nodes=tuple(n._replace(**changes) if k == i else n for k, n in enumerate(state.nodes)))


def holds(node, table):
    return node.data is not None and node.data[0] == table.epoch


def node_steps(state, i, without):
    table, node = state.table, state.nodes[i]
    if i in table.next_chain and holds(node, table):
        yield with_node(state, i, promised=table.next)
    if table.sealed and holds(node, table) and not (node.file and node.file[0] == table.epoch):
        yield with_node(state, i, file=(*node.data, False), old_file=node.file)
    if node.file:
        yield with_node(state, i, file=(*node.file[:2], True))
    fits = node.file and table.sealed and node.file[0] == table.epoch
    if fits and (node.file[2] or without == "saved-is-synced"):
        yield state._replace(table=table._replace(noted=table.noted | {i}), safe=node.file[1])
    if node.data is None and (fits or (node.file and table.sealed and without == "files-by-epoch")):
        yield with_node(state, i, data=(table.epoch, node.file[1]))
    # It ends in order. Its statement stays with the leader.
    if i in table.noted and (table.held or node.promised != table.next):
        yield with_node(state, i, data=None)
    if state.faults < FAULTS_MAX:
        hurt = state._replace(faults=state.faults + 1)
        yield with_node(hurt, i, data=None, promised=0, file=node.file if node.file and node.file[2] else None)
        if node.data is None and table.noted - {i}:
            yield with_node(hurt._replace(table=table._replace(noted=table.noted - {i})), i, file=node.old_file)


def activate(state, seals):
    table = state.table
    nodes = tuple(n._replace(data=(table.next, n.data[1]) if i in table.next_chain and n.data else None)
                  for i, n in enumerate(state.nodes))
    following = (table.next + 1, table.next_chain) if seals else (0, ())
    return state._replace(table=Table(table.next, table.next_chain, *following, seals, seals, frozenset()), nodes=nodes)


def steps(state, without):
    table, nodes = state.table, state.nodes
    holders = tuple(i for i, node in enumerate(nodes) if holds(node, table))
    serves = not table.next or (table.held and without == "sealed-epoch")
    if serves and holders == table.chain and state.acknowledged < WRITES_MAX:
        value = state.acknowledged + 1
        written = tuple(n._replace(data=(table.epoch, value)) if i in holders else n for i, n in enumerate(nodes))
        yield state._replace(nodes=written, acknowledged=value)
    epoch = max(table.epoch, table.next) + 1
    if holders and epoch <= EPOCH_MAX:  # for a stop, a start, a stop that is taken back, or a fail-over
        sealed = table.sealed and without != "void-at-activation"
        yield state._replace(table=table._replace(next=epoch, next_chain=holders, held=False, sealed=sealed))
    stated = table.next and all(nodes[i].promised == table.next for i in table.next_chain)
    if stated and (not table.held or without == "held-epoch"):
        for seals in (False, True):
            after = activate(state, seals)
            yield after._replace(safe=None) if any(node.data for node in after.nodes) else after
    for i in range(len(nodes)):
        yield from node_steps(state, i, without)


def violation(state):
    table = state.table
    values = [node.data[1] for node in state.nodes if holds(node, table)]
    if any(value != state.acknowledged for value in values):
        return "an old value is back"
    on_disk = table.sealed and any(node.file and node.file[0] == table.epoch for node in state.nodes)
    return "what was noted is lost" if state.safe is not None and not values and not on_disk else None


def explore(without):
    first = State(Table(1, (0, 1), 0, (), False, False, frozenset()), (Node((1, 0), 0, None, None),) * 2, 0, None, 0)
    seen, todo = {first}, [first]
    while todo:
        for state in steps(todo.pop(), without):
            if state in seen:
                continue
            if violation(state):
                return violation(state), len(seen)
            seen.add(state)
            todo.append(state)
    return None, len(seen)


def main():
    as_expected = True
    for without in (None, *RULES):
        found, states = explore(without)
        print(f"{'without ' + without if without else 'all rules'}: {found or 'no violation'} ({states} states)")
        as_expected = as_expected and (found is None) == (without is None)
    return 0 if as_expected else 1


if __name__ == "__main__":
    sys.exit(main())
