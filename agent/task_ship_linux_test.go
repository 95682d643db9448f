//go:build integration

package agent_test

import (
	"context"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/policy"
)

var ship = tasks.CallOptions{Ship: true}

// travel is the function that the test binary serves when a worker starts it.
var travel = tasks.NewFunc("travel", func(ctx context.Context, in string) (string, error) {
	switch in {
	case "where":
		return fmt.Sprint(tasks.FromContext(ctx).Node, " ", tasks.Metadata(ctx)), nil
	case "fail":
		return "", tasks.Coded("quota", errors.New("too much"), 7)
	case "call":
		_, err := agentlab.Add.Call(ctx, (*agent.Agent)(nil), tasks.Any(), agentlab.Pair{})
		return "", err
	}
	return in, nil
})

func init() { runShipped = func() { agent.RunShipped(travel) } }

// shipHeader makes agents ship a file that has only the headers of a program, with one segment of this type.
func shipHeader(t *testing.T, segment elf.ProgType) {
	h := elf.Header64{Type: uint16(elf.ET_EXEC), Version: 1, Phoff: 64, Ehsize: 64, Phentsize: 56, Phnum: 1}
	copy(h.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	b, _ := binary.Append(nil, binary.LittleEndian, h)
	b, _ = binary.Append(b, binary.LittleEndian, elf.Prog64{Type: uint32(segment)})
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(agent.ShipFile(path))
}

func TestShipNeedsRunShipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := agentlab.Add.With(ship).Call(t.Context(), agenttest.New(t, 1, agentlab.WithAdd).Agent(1), tasks.Any(), agentlab.Pair{})
		if !errors.Is(err, tasks.ErrBadOptions) || !strings.Contains(err.Error(), "agent.RunShipped") {
			t.Errorf("Call = %v, want ErrBadOptions with the remedy", err)
		}
	})
}

func TestProgramWithCLibraryIsNotShipped(t *testing.T) {
	shipHeader(t, elf.PT_INTERP)
	synctest.Test(t, func(t *testing.T) {
		_, err := travel.With(ship).Call(t.Context(), agenttest.New(t, 1).Agent(1), tasks.Any(), "")
		if !errors.Is(err, tasks.ErrBadOptions) || !strings.Contains(err.Error(), "CGO_ENABLED=0") {
			t.Errorf("Call = %v, want ErrBadOptions with the remedy", err)
		}
	})
}

// The document of n2 has no field ships, like that of an older worker.
func TestOnlyWorkersOfPlatformWithFilesMatchProgram(t *testing.T) {
	shipHeader(t, elf.PT_LOAD)
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2, agentlab.WithPolicy(policy.Policy{Kinds: []tasks.Kind{tasks.Function}}), func(_ int, a *agent.Agent) { a.Handle(travel) })
		c.WaitMembers(t)
		task, _ := travel.With(ship).Task("")
		choices, err := c.Agent(1).DryRun(t.Context(), agentlab.Submission(task, tasks.All()))
		if got := fmt.Sprintf("%+v", choices); err != nil || strings.Count(got, "unable to run binaries for "+tasks.Platform) != 1 {
			t.Errorf("DryRun = %s, %v; want one worker that runs no programs", got, err)
		}
		if _, err := travel.With(ship).Call(t.Context(), c.Agent(1), tasks.On("n2"), ""); err == nil || !strings.Contains(err.Error(), "can't run binaries") {
			t.Errorf("Call on a worker that has the function and allows no files = %v", err)
		}
		task.Ship = "plan9/mips"
		if _, err := c.Agent(1).Call(t.Context(), task, tasks.Any()); err == nil || !strings.Contains(err.Error(), "neither worker can run binaries for plan9/mips") {
			t.Errorf("Call for another platform = %v", err)
		}
	})
}

func TestProgramRunsOnWorkerWithoutIt(t *testing.T) {
	namesake := tasks.NewFunc("travel", func(context.Context, string) (string, error) { return "registered", nil })
	c := agenttest.New(t, 2, agentlab.OfferOnOthers(namesake)...)
	c.WaitMembers(t)
	a, f, ctx := c.Agent(1), travel.With(ship), tasks.WithMetadata(t.Context(), map[string]string{"tenant": "7"})
	if err := a.ShipUnchecked(ctx); err != nil {
		t.Fatal(err)
	}
	const where = "n2 map[tenant:7]"
	if got, err := f.Call(ctx, a, tasks.Any(), "where"); got != where || err != nil {
		t.Errorf("Call = %q, %v; want %q", got, err, where)
	}
	large := strings.Repeat("x", 2*tasks.MaxValueBytes)
	if got, err := f.Call(ctx, a, tasks.Any(), large); got != large || err != nil {
		t.Errorf("Call = %d bytes, %v; want %d", len(got), err, len(large))
	}
	_, err := f.Call(ctx, a, tasks.Any(), "fail")
	agentlab.WantQuota(t, err)
	if _, err := f.Call(ctx, a, tasks.Any(), "call"); err == nil || !strings.Contains(err.Error(), "a shipped function has no agent") {
		t.Errorf("a call from the function = %v", err)
	}
	if got, err := agentlab.Enqueue(t, a, f, "where", tasks.JobOptions{Metadata: tasks.Metadata(ctx)}).Wait(ctx); got != where || err != nil {
		t.Errorf("Wait = %q, %v; want %q", got, err, where)
	}

	b, err := a.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range []tasks.Func[string, string]{f, travel, f} {
		task, _ := f.Task("where")
		if _, err := b.Add(ctx, &task); err != nil {
			t.Fatal(err)
		}
	}
	b.Seal()
	var got [3]string
	for r := range b.Results(ctx) {
		got[r.Index], _ = f.Result(&r)
	}
	if want := [3]string{where, "registered", where}; got != want {
		t.Errorf("results of the batch = %q, want %q", got, want)
	}
}

func TestKeepersGetProgramOfJob(t *testing.T) {
	shipHeader(t, elf.PT_LOAD)
	agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		agentlab.Enqueue(t, p.Agent(4), travel.With(ship), "", tasks.JobOptions{Target: tasks.On("absent")})
		program := p.Agent(4).ShippedHash()
		p.SwitchOff(4)
		r, err := p.Agent(1).PoolBlob(t.Context(), program)
		if err != nil {
			t.Fatalf("the keepers lack the program: %v", err)
		}
		r.Close()
	})
}
