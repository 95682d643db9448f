//go:build integration

package agent_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestRetryRejectsOptionsThatItCannotChange(t *testing.T) {
	onProgramHost(t, func(t *testing.T, h *programHost) {
		c := h.start("shop")
		at := time.Now().Add(time.Minute).Truncate(time.Second)
		limits, _ := tasks.ParseLimits("mail=5")

		enqueue := func(key string) tasks.ID {
			job, err := c.remind.Enqueue(t.Context(), c.Agent, "ann", tasks.JobOptions{Key: key, At: at, Limits: limits})
			h.must(err)
			return job.ID
		}
		before := enqueue("before")
		id := enqueue("k")
		_, err := c.Cancel(id, tasks.StopCancel)
		h.must(err)
		time.Sleep(time.Hour)

		retry := func(options string) *httptest.ResponseRecorder {
			body := strings.NewReader(`{"options":{` + options + `}}`)
			r := httptest.NewRequest("POST", "/v1/tasks/"+id.String()+"/retry", body)
			r.Header.Set("Content-Type", "application/json")

			w := httptest.NewRecorder()
			c.APIHandler().ServeHTTP(w, r)
			return w
		}

		for name, value := range map[string]string{
			"at":      `"+1m"`,
			"every":   `"1h"`,
			"after":   fmt.Sprintf("[%q]", before),
			"key":     `"other"`,
			"limits":  `["mail=1"]`,
			"at_once": "2",
		} {
			w := retry(fmt.Sprintf("%q:%s", name, value))
			if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "can't change options."+name) {
				t.Errorf("retry with %s: %d %s, want a rejection", name, w.Code, w.Body)
			}
		}

		unchanged := fmt.Sprintf(`"at":%q,"after":[],"key":"k","limits":["mail=5"]`, at.Format(time.RFC3339))
		if w := retry(unchanged); w.Code != http.StatusOK {
			t.Errorf("retry with unchanged options: %d %s", w.Code, w.Body)
		}
	})
}
