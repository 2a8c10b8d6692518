"""The company keeps a small bank in the region `global`: accounts, a lock, orders with a consumer, and an archive.

A `branch` does the works of one site through a `client`. The `head_office` opens the branches, and reads whole copies of the data.
Both write to the `ledger`, which the `judges` read.
"""
