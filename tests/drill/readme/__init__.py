"""The drill on the README's three machines, with default settings, the shipped systemd units, and applications that are processes."""
