"""primes.py LIMIT...: counts the primes below each limit, on a pool."""

import math
import sys

import scagent

STEP = 50_000


def is_prime(n: int) -> bool:
    return all(n % divisor for divisor in range(2, math.isqrt(n) + 1))


def count(numbers: range) -> int:
    return sum(map(is_prime, numbers))


def main() -> None:
    with scagent.Executor() as pool:
        for limit in map(int, sys.argv[1:]):
            starts = range(2, limit, STEP)
            parts = [range(n, min(n + STEP, limit)) for n in starts]
            total = sum(pool.map(count, parts))
            print(f"{total} primes below {limit}", flush=True)


if __name__ == "__main__":
    try:
        main()
    except (scagent.BrokenPool, ValueError) as error:
        sys.exit(f"primes: {error}")
