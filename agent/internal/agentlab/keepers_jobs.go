package agentlab

import (
	"bytes"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// TimeToKeep submits a job with an input on n4, and returns how long the keepers took to accept it. No worker runs the job.
func (p *KeptPool) TimeToKeep(input []byte) time.Duration {
	p.T.Helper()
	laptop := ClientOf(p.T, p.Cluster, 4)
	hash, _, err := laptop.PutBlob(p.T.Context(), bytes.NewReader(input))
	if err != nil {
		p.T.Fatal(err)
	}

	hour := time.Hour.Seconds()
	began := time.Now()
	_, err = laptop.Submit(p.T.Context(), api.SubmitRequest{
		Task:      api.TaskSpec{Kind: tasks.Command, Argv: []string{"cat"}, Stdin: &tasks.Content{Blob: hash}},
		Target:    tasks.Target{N: 1, Where: "data.never == 1"},
		Unmatched: true,
		Options:   api.OptionsSpec{WaitWorkersSeconds: &hour},
	})
	if err != nil {
		p.T.Fatal(err)
	}
	return time.Since(began)
}

// SubmitNap submits a detached job on n1.
func (p *KeptPool) SubmitNap() (api.Submitted, error) {
	return ClientOf(p.T, p.Cluster, 1).Submit(p.T.Context(), api.SubmitRequest{Task: NapTask(1)})
}

// WantNoKeepers checks that n1 lists no keepers, and manages a detached job itself.
func (p *KeptPool) WantNoKeepers() {
	p.T.Helper()
	if s, err := p.SubmitNap(); err != nil || s.From != "" {
		p.T.Errorf("the job is from %q, %v; want it on this host", s.From, err)
	}
	if k := p.Agent(1).Keepers(p.T.Context()); len(k.Keepers) > 0 {
		p.T.Errorf("the keepers are %+v, want none", k)
	}
}

// RestartAlone kills n1 and its keeper n2, and restarts only n1.
func (p *KeptPool) RestartAlone() {
	p.Kill(1)
	p.Kill(2)
	p.Restart(p.T, 1)
}

// ReplaceAndEnd makes n4 the only keeper, and then turns keepers off altogether. It works while n1
// is down.
func (p *KeptPool) ReplaceAndEnd() {
	p.T.Helper()
	for _, r := range []api.KeepRequest{{Hosts: []string{"n4"}}, {None: true}} {
		time.Sleep(time.Minute)
		if err := p.Agent(4).Keep(p.T.Context(), r); err != nil {
			p.T.Fatal(err)
		}
	}
	time.Sleep(time.Minute)
}

// WantEndLearned checks that n1 has learned that the pool no longer has keepers: it has set aside
// its copy of their data, and both n1 and n4 accept detached jobs.
func (p *KeptPool) WantEndLearned() {
	p.T.Helper()
	p.WantNoKeepers()
	if aside := p.Agent(1).Keepers(p.T.Context()).SetAside; len(aside) != 1 {
		p.T.Errorf("n1 has set aside %+v, want its copy", aside)
	}

	_, err := ClientOf(p.T, p.Cluster, 4).Submit(p.T.Context(), api.SubmitRequest{Task: NapTask(2)})
	if err != nil {
		p.T.Errorf("a job on n4: %v", err)
	}
}
