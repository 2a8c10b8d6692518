"""The company keeps its stock in a program with a state machine of its own: `examples/stock_ledger`.

A `host` runs that program. The `warehouse` works with these hosts. It writes to the `books`, which the `judges` read.
"""
