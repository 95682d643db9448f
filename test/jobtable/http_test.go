//go:build integration

package jobtable

import (
	"archive/tar"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// httpUser sends requests as a client in another language would.
type httpUser struct{ api http.Handler }

type object = map[string]any

func jsonLine(v any) string { return string(value(json.Marshal(v))) + "\n" }

// send sends a request. ID in the route stands for id.
func (u httpUser) send(route string, id tasks.ID, body string) (string, error) {
	method, target, _ := strings.Cut(strings.Replace(route, "ID", id.String(), 1), " ")
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	r.Header.Set("Scagent-Unmatched", "1")

	w := httptest.NewRecorder()
	u.api.ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		return "", fmt.Errorf("%s = %d %s", route, w.Code, w.Body)
	}
	return w.Body.String(), nil
}

// upload sends a directory, and returns its hash.
func (u httpUser) upload(dir string) string {
	var archive strings.Builder
	w := tar.NewWriter(&archive)
	must(w.AddFS(os.DirFS(dir)))
	must(w.Close())
	return decode[api.Blob](value(u.send("PUT /v1/trees", tasks.ID{}, archive.String()))).Blob
}

func (u httpUser) taskOf(r request) object {
	task := object{"kind": "command", "argv": strings.Fields(r.command)}
	if r.dir != "" {
		task["tree_blob"] = u.upload(r.dir)
	}
	if r.setup != "" {
		task["setup"] = r.setup
	}
	if r.python != "" {
		maps.Copy(task, object{"kind": "python", "name": r.python, "interpreter": "fake", "callee": object{"file": "f.py"}})
	}
	if r.out != "" {
		task["outputs"] = []string{r.out}
	}
	if r.image != "" {
		task["image"] = r.image
	}
	return task
}

func (u httpUser) submit(r request) tasks.ID {
	task := u.taskOf(r)
	if r.inputs != nil {
		lines := jsonLine(object{"detached": true})
		for _, input := range r.inputs {
			task["argv"] = append(strings.Fields(r.command), input)
			lines += jsonLine(task)
		}
		return decode[api.Submitted](value(u.send("POST /v1/batches", tasks.ID{}, lines))).Run
	}

	body := decode[map[string]object]("{" + r.option.json + "}")
	maps.Copy(task, body["task"])
	body["task"] = task
	return decode[api.Submitted](value(u.send("POST /v1/tasks", tasks.ID{}, jsonLine(body)))).Run
}

func (u httpUser) get(id tasks.ID) []api.TaskStatus {
	return decode[api.RunOverview](value(u.send("GET /v1/runs/ID?job=1", id, ""))).Tasks
}

func (u httpUser) list() []tasks.ID {
	return idsOf(decode[[]api.RunSummary](value(u.send("GET /v1/runs?job=1", tasks.ID{}, ""))))
}

func idsOf(jobs []api.RunSummary) (ids []tasks.ID) {
	for _, job := range jobs {
		ids = append(ids, job.Run)
	}
	return ids
}

func (u httpUser) wait(id tasks.ID) bool {
	for line := range strings.Lines(value(u.send("GET /v1/runs/ID/events?job=1", id, ""))) {
		if result := decode[api.StreamEvent](line).Result; result != nil && result.State != tasks.StateDone {
			return false
		}
	}
	return true
}

func (u httpUser) output(id tasks.ID) string {
	return value(u.send("GET /v1/tasks/ID/output?job=1&follow=1", id, ""))
}

func (u httpUser) cancel(id tasks.ID) { value(u.send("POST /v1/tasks/ID/cancel?job=1", id, "")) }

func (u httpUser) retry(id tasks.ID, r request) error {
	body := object{}
	maps.Copy(body, decode[map[string]object]("{" + r.option.json + "}")["task"])
	if r.image != "" {
		body["image"] = r.image
	}
	if r.dir != "" {
		body["files"] = object{"tree_blob": u.upload(r.dir)}
	}

	_, err := u.send("POST /v1/tasks/ID/retry?job=1", id, jsonLine(body))
	return err
}

func (u httpUser) hold(id tasks.ID, held bool) {
	value(u.send("POST /v1/tasks/ID/change", id, jsonLine(object{"hold": held})))
}

func (u httpUser) fetch(id tasks.ID, dir string) {
	archive := tar.NewReader(strings.NewReader(value(u.send("GET /v1/tasks/ID/outputs?job=1", id, ""))))
	for h, err := archive.Next(); err != io.EOF; h, err = archive.Next() {
		must(err)
		if h.Typeflag == tar.TypeReg {
			files{h.Name: string(value(io.ReadAll(archive)))}.write(dir)
		}
	}
}

func (u httpUser) changeLimit(id tasks.ID, limit tasks.Limit) {
	value(u.send("POST /v1/tasks/ID/change", id, jsonLine(object{"limit": limit.String()})))
}

func (u httpUser) changeOwnLimits(limit tasks.Limit) {
	value(u.send("POST /v1/limits/change", tasks.ID{}, jsonLine(object{"limit": limit.String()})))
}
