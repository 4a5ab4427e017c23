"""The real programs of `bin/mixed --desk`. See docs/internals/desk-test.md."""
