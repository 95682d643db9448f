"""The programs that gpu.sh runs: programs.py NAME [ARG]."""

import sys
import time

import torch


def train(compiled: bool = False) -> str:
    """Trains a small network, and returns its last loss with all digits."""
    torch.manual_seed(1)
    nn = torch.nn
    hidden = nn.Linear(256, 1024), nn.GELU(), nn.LayerNorm(1024)
    model = nn.Sequential(*hidden, nn.Linear(1024, 10)).cuda()
    forward = torch.compile(model) if compiled else model
    optimizer = torch.optim.AdamW(model.parameters(), 1e-3)

    data = torch.utils.data.TensorDataset(
        torch.randn(4096, 256), torch.randint(10, (4096,))
    )
    loader = torch.utils.data.DataLoader(data, batch_size=64, num_workers=2)
    for x, y in loader:
        loss = nn.functional.cross_entropy(forward(x.cuda()), y.cuda())
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
    return repr(loss.item())


def train_compiled() -> str:
    """Returns the loss, and whether the kernels came from a cache."""
    loss = train(compiled=True)
    missed = torch._dynamo.utils.counters["inductor"]["fxgraph_cache_miss"]
    return f"{loss} {'compiled' if missed else 'cached'}"


def hold() -> str:
    """Takes half of the card's free memory, and keeps it."""
    free, _ = torch.cuda.mem_get_info()
    held = torch.empty(free // 2, dtype=torch.uint8, device="cuda")
    time.sleep(600)
    return str(held.numel())


def call(name: str, *options: str) -> str:
    """Calls one of the other programs through an executor."""
    import scagent

    project = "project" in options
    with scagent.Executor(need={"gpu": 1}, project=project) as pool:
        return str(pool.submit(globals()[name]).result())


if __name__ == "__main__":
    print(globals()[sys.argv[1]](*sys.argv[2:]))
