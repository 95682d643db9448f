package session

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestAnswerOfOlderWorkerAsksForUpgrade(t *testing.T) {
	for status, body := range map[int]string{
		http.StatusNotFound:         "404 page not found",
		http.StatusMethodNotAllowed: "",
		http.StatusBadRequest:       `{"error":{"code":"bad_request","message":"unknown field","unknown_field":"later"}}`,
	} {
		err := errorOf(&http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, "w1")
		if want := "needs a newer scagent on worker w1"; !strings.Contains(err.Error(), want) {
			t.Errorf("error for %d = %v, want %q", status, err, want)
		}
	}
}
