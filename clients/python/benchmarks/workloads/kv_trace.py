"""A synthetic trace of KV block lookups, and exact LRU as the reference policy."""

import hashlib
import random
from collections import OrderedDict

_PREFIX_BLOCKS = 2
_OWN_BLOCKS = 2
_CONVERSATIONS_PER_PREFIX = 4


def generate(values: int, lookups: int, seed: int) -> list[str]:
    """Returns keys from a working set of about `values` blocks.

    A request looks up a shared prefix and then its conversation's own blocks. The popularity of
    conversations follows Zipf's law.
    """
    conversations = max(1, round(values / (_OWN_BLOCKS + _PREFIX_BLOCKS / _CONVERSATIONS_PER_PREFIX)))
    prefixes = max(1, conversations // _CONVERSATIONS_PER_PREFIX)
    weights = [1 / (rank + 1) for rank in range(conversations)]
    blocks: list[str] = []
    for conversation in random.Random(seed).choices(range(conversations), weights, k=lookups):
        blocks += [f"prefix {conversation % prefixes} {i}" for i in range(_PREFIX_BLOCKS)]
        blocks += [f"conversation {conversation} {i}" for i in range(_OWN_BLOCKS)]
    return [hashlib.sha256(block.encode()).hexdigest() for block in blocks[:lookups]]


class Lru:
    def __init__(self, capacity: int) -> None:
        self.hits = 0
        self._capacity = capacity
        self._keys: OrderedDict[str, None] = OrderedDict()

    def access(self, key: str) -> str | None:
        """Returns the key that this access evicts, if any."""
        self.hits += key in self._keys
        self._keys[key] = None
        self._keys.move_to_end(key)
        return self._keys.popitem(last=False)[0] if len(self._keys) > self._capacity else None


def lru_hit_percent(trace: list[str], capacity: int) -> float:
    cache = Lru(capacity)
    for key in trace:
        cache.access(key)
    return 100 * cache.hits / len(trace)
