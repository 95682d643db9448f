//go:build integration && linux

package examples

import (
	"bytes"
	"image"
	"image/png"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

// TestThumbnailsWithKilledWorker kills a worker while it scales images. Each request must still be
// answered with a scaled image.
func TestThumbnailsWithKilledWorker(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	p := newPool(t, "thumbnails")
	web := p.startNode("-name", "web", "-http", "127.0.0.1:0")
	url := strings.TrimPrefix(web.await("its URL", func(s string) bool { return strings.HasPrefix(s, "serves ") }), "serves ") + "/?width=20"
	w1 := p.startNode("-name", "w1")
	var photo bytes.Buffer
	if err := png.Encode(&photo, image.NewRGBA(image.Rect(0, 0, 1000, 500))); err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Timeout: 2 * time.Minute}
	post := func(body []byte) (status int, answer []byte, worker string) {
		r, err := client.Post(url, "", bytes.NewReader(body))
		if err != nil {
			t.Error(err)
			return 0, nil, ""
		}
		defer r.Body.Close()
		answer, err = io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		return r.StatusCode, answer, r.Header.Get("Scaled-By")
	}

	const clients, each = 8, 10
	scaledByW1, done := make(chan bool, 1), make(chan bool, clients)
	killed := make(chan struct{})
	for range clients {
		go func() {
			defer func() { done <- true }()
			for n := 0; n < each; { // n counts only requests after the kill
				status, answer, worker := post(photo.Bytes())
				c, err := png.DecodeConfig(bytes.NewReader(answer))
				if status != http.StatusOK || err != nil || c.Width != 20 || c.Height != 10 {
					t.Errorf("status %d, %d x %d pixels, %v: %.200q", status, c.Width, c.Height, err, answer)
					return
				}
				if worker == "w1" {
					select {
					case scaledByW1 <- true:
					default:
					}
				}
				select {
				case <-killed:
					n++
				default:
				}
			}
		}()
	}
	select {
	case <-scaledByW1:
	case <-time.After(time.Minute):
		t.Error("w1 scaled no image within a minute")
	}
	w1.cmd.Process.Kill()
	close(killed)
	for range clients {
		<-done
	}
	if status, answer, _ := post([]byte("no image")); status != http.StatusUnprocessableEntity || !strings.Contains(string(answer), "unknown format") {
		t.Errorf("a body that is no image: status %d, %q", status, answer)
	}
}
