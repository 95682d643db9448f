//go:build integration && linux

package endtoend

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

var (
	trainingSection = regexp.MustCompile(`(?ms)^## Training a model\n.*?^## `)
	pythonBlock     = regexp.MustCompile("(?ms)^```python\n(.*?)^```$")
)

// torchStandIn has torch.save, and a torchrun whose two ranks must meet at the master's address before the script runs.
const torchStandIn = `import argparse, os, socket, sys, time

def save(state, path):
    with open(path, "w") as f:
        print(state, file=f)

def torchrun():
    p = argparse.ArgumentParser()
    for name in "nnodes", "nproc-per-node", "node-rank", "master-addr", "master-port":
        p.add_argument("--" + name, required=True)
    p.add_argument("script", nargs=argparse.REMAINDER)
    a = p.parse_args()

    master = a.master_addr, int(a.master_port)
    if a.node_rank == "0":
        socket.create_server(master).accept()
    else:
        while socket.socket().connect_ex(master):
            time.sleep(0.1)
    os.execv(sys.executable, [sys.executable, *a.script])
`

// trainStandIn is the start of train.py. The guide's Python block follows it.
const trainStandIn = `import argparse, os, signal, sys, time, torch

p = argparse.ArgumentParser()
p.add_argument("--lr")
p.add_argument("--epochs", type=int)
args = p.parse_args()

class model:
    def state_dict():
        return f"lr {args.lr} on card {os.environ['CUDA_VISIBLE_DEVICES']}"

def train():
    for epoch in range(args.epochs):
        print("epoch", epoch)
        time.sleep(0.1)

`

// torchWheel returns the path of a wheel with torchStandIn.
func torchWheel(h *host) string {
	const name = "torch-1-py3-none-any.whl"

	w := newProject(h)
	w.write("torch.py", torchStandIn)
	w.write("torch-1.dist-info/METADATA", "Metadata-Version: 2.1\nName: torch\nVersion: 1\n")
	w.write("torch-1.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
	w.write("torch-1.dist-info/entry_points.txt", "[console_scripts]\ntorchrun = torch:torchrun\n")
	w.write("torch-1.dist-info/RECORD", "")
	w.sh("python3 -m zipfile -c " + name + " torch.py torch-1.dist-info")
	return filepath.Join(w.dir, name)
}

func TestManualTrainingRecipeKeepsItsModels(t *testing.T) {
	suite.Long(t)
	need(t, append(pipToolchain.programs, "bash")...)

	section := trainingSection.FindString(readManualPage(t, "../../docs/guide/resources.md"))
	var steps []string
	for _, match := range shellBlock.FindAllStringSubmatch(section, -1) {
		steps = append(steps, match[1])
	}
	if len(steps) != 5 {
		t.Fatalf("the recipe has %d blocks of commands, want 5", len(steps))
	}
	flags, sweep, start, stop, twoHosts := steps[0], steps[1], steps[2], steps[3], steps[4]

	l := newLab(t)
	hosts := []*host{l.host(), l.host()}
	l.connect("10.0.0", hosts...)
	for _, h := range hosts {
		h.Env = append(h.Env, systemPath)
	}
	n1 := hosts[0].agent("-name", "n1", "-resource", "gpu=1")
	n2 := hosts[1].agent("-name", "n2", "-resource", "gpu=1")
	assemble(t, reunion, n1, n2)

	p := newProject(n1.host)
	p.write("requirements.txt", torchWheel(n1.host)+"\n")
	p.write("train.py", trainStandIn+pythonBlock.FindStringSubmatch(section)[1])
	p.write("recipe.sh", strings.Join([]string{
		"PATH=" + filepath.Dir(binary(t)) + ":$PATH",
		flags,
		sweep,
		start,
		`until scagent logs long | grep epoch; do sleep 0.1; done`,
		stop,
		twoHosts,
	}, "\n"))

	if printed := p.sh("bash -eux recipe.sh"); !strings.Contains(printed, "0.001") {
		t.Errorf("the recipe printed no logs of the sweep:\n%s", printed)
	}
	for name, rate := range map[string]string{
		"sweep/model-0.1.pt":   "0.1",
		"sweep/model-0.01.pt":  "0.01",
		"sweep/model-0.001.pt": "0.001",
		"stopped/model.pt":     "0.01",
		"both/n1/model.pt":     "0.01",
		"both/n2/model.pt":     "0.01",
	} {
		if got := readManualPage(t, filepath.Join(p.dir, name)); !strings.HasPrefix(got, "lr "+rate+" on card ") {
			t.Errorf("%s has %q, want the model for the rate %s", name, got, rate)
		}
	}
}
