"""The drill runs the whole product as a small company would, and believes only what its users see.

`layout` describes the company, and `company` starts it. `trial` then runs the `works` all the time, and the `events` of a `plan`.
Both write to a `record`, which is all that the `judges` read. The `bank` has the works and judges of data.
`readme` is a second layout, with its own works and events. See docs/internals/drill.md.
"""
