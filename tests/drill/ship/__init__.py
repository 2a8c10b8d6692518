"""The programs aboard the ship, and what the shore sends there.

The `crew` works with the ship's hosts. It writes to the `logbook`, which the `judges` read.
"""
