package server_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

// maker is a backend whose tasks have all made the same file.
type maker struct {
	*apitest.Backend
	hash string
}

func (m maker) Task(id tasks.ID) (tasks.Result, error) {
	return tasks.Result{ID: id, Outcome: tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "report.html", Content: tasks.Content{Blob: m.hash}}}}}, nil
}

const someTask = "aaaaaaaaaaaaaaaaaaaaaaaaba"

// downloadCode returns a code for the download of a file.
func downloadCode(t *testing.T, h http.Handler, hash string) string {
	t.Helper()
	var c api.Code
	ask(t, h, "POST", "/v1/codes", `{"task":"`+someTask+`","blob":"`+hash+`"}`, "Authorization", "Bearer "+ownToken, "Content-Type", "application/json").into(&c)
	return c.Code
}

func TestDownloadAddressIsValidOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const report = "<script>alert(1)</script>"
		b := apitest.New(t, run)
		hash, _, err := b.PutBlob(t.Context(), strings.NewReader(report))
		if err != nil {
			t.Fatal(err)
		}
		codes := &server.Codes{}
		h := server.NewHandler(maker{b, hash}, server.Options{Token: ownToken, Page: page, Codes: codes})
		download := func(code string) answer { return ask(t, h, "GET", "/v1/downloads/"+code+"/report.html", "") }

		code := downloadCode(t, h, hash)
		a := download(code)
		if a.Code != 200 || a.Body.String() != report || a.Header().Get("Content-Disposition") != "attachment" || a.Header().Get("Content-Type") != "application/octet-stream" {
			t.Errorf("the download is %d %v %s; want the file as an attachment", a.Code, a.Header(), a.Body)
		}
		download(code).refused(401, "unauthorized", "already used", "choose the file")
		download(codes.New(nil)).refused(401, "unauthorized")
		exchange(t, h, downloadCode(t, h, hash)).refused(401, "unauthorized")
		download(downloadCode(t, h, strings.Repeat("0", 64))).refused(404, "unknown_blob")
		code = downloadCode(t, h, hash)
		time.Sleep(time.Minute)
		download(code).refused(401, "unauthorized", "more than a minute old")
		for _, body := range []string{`{"task":"` + someTask + `"}`, `{"task":"` + someTask + `","blob":"../../info"}`} {
			ask(t, h, "POST", "/v1/codes", body, "Authorization", "Bearer "+ownToken, "Content-Type", "application/json").refused(400, "bad_request", "hash")
		}
	})
}

// deadlineRecorder records the last read deadline. A server cancels a request when that has passed.
type deadlineRecorder struct {
	*httptest.ResponseRecorder
	deadline time.Time
}

func (d *deadlineRecorder) SetReadDeadline(t time.Time) error {
	d.deadline = t
	return nil
}

func TestGateForwardsDownloadWithoutDeadline(t *testing.T) {
	hash := strings.Repeat("a", 64)
	h := server.NewGate(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.URL.Path) }), server.Options{Token: ownToken, Page: page})
	w := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
	h.ServeHTTP(w, httptest.NewRequestWithContext(context.Background(), "GET", "/v1/downloads/"+downloadCode(t, h, hash)+"/x", nil))
	if want := "/v1/tasks/" + someTask + "/files/" + hash; w.Body.String() != want || w.Header().Get("Content-Disposition") != "attachment" || !w.deadline.IsZero() {
		t.Errorf("the download is %q with %v and the deadline %v; want %q as an attachment, and no deadline", w.Body, w.Header(), w.deadline, want)
	}
}
