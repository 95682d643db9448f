package content

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestMasterRemembersFileThatItCouldNotPassOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Store{Node: "n1", Logger: slog.New(slog.DiscardHandler)}
		if err := s.Open(t.TempDir(), nil); err != nil {
			t.Fatal(err)
		}
		defer s.Close()

		c := &tasks.Content{Blob: strings.Repeat("a", 64), Size: 1, Holder: s.Node}
		s.Hold(c)
		s.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, Path+c.Blob, nil))
		if cause := s.Unsupplied(c); !cause.Is(tasks.CauseTempLost) {
			t.Errorf("Unsupplied after the request = %v, want a loss", cause)
		}

		time.Sleep(2 * unsuppliedTime)
		if cause := s.Unsupplied(c); cause != nil {
			t.Errorf("Unsupplied much later = %v, want nil", cause)
		}
	})
}
