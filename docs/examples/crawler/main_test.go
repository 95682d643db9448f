//go:build integration

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
)

// pages is the size of each site. Page n links to 2n and 2n+1, back to 1, and to another site.
const pages = 11

// web replaces the network. Each answer takes a second.
type web struct {
	busyOnce string // the URL whose first answer is 429
	broken   string // the URL that always answers 500

	mu         sync.Mutex
	starts     map[string][]time.Time // by URL, and by site
	open, peak map[string]int         // requests at once, by site
}

func (w *web) RoundTrip(r *http.Request) (*http.Response, error) {
	site, address := r.URL.Host, r.URL.String()
	w.mu.Lock()
	w.starts[site], w.starts[address] = append(w.starts[site], time.Now()), append(w.starts[address], time.Now())
	w.open[site]++
	w.peak[site] = max(w.peak[site], w.open[site])
	w.mu.Unlock()
	time.Sleep(time.Second)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open[site]--
	answer := httptest.NewRecorder()
	switch n, _ := strconv.Atoi(r.URL.Path[1:]); {
	case address == w.broken:
		answer.WriteHeader(http.StatusInternalServerError)
	case address == w.busyOnce && len(w.starts[address]) == 1:
		answer.Header().Set("Retry-After", "30")
		answer.WriteHeader(http.StatusTooManyRequests)
	case n > pages/2:
		fmt.Fprint(answer, "no links")
	default:
		fmt.Fprintf(answer, `<a href="/%d"></a> <a href="%d#top"></a> <a href="/1"></a> <a href="http://other.test/1"></a>`, 2*n, 2*n+1)
	}
	return answer.Result(), nil
}

func setUp(t *testing.T) (*web, *agenttest.Cluster) {
	w := &web{starts: map[string][]time.Time{}, open: map[string]int{}, peak: map[string]int{}}
	client.Transport = w
	c := agenttest.New(t, 3, agenttest.KeepState(t), func(_ int, a *agent.Agent) { a.Handle(fetch) })
	c.WaitMembers(t)
	return w, c
}

// list crawls a site until it is done or the time is up.
func list(t *testing.T, a *agent.Agent, site string, limit time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	var out strings.Builder
	err := crawl(ctx, a, "http://"+site+"/1", limits{atOnce: 2, pause: 200 * time.Millisecond}, log.New(&out, "", 0))
	return out.String(), err
}

func wantAllPages(t *testing.T, a *agent.Agent, site string) {
	want := ""
	for n := 1; n <= pages; n++ {
		want += fmt.Sprintf("200 http://%s/%d\n", site, n)
	}
	if got, err := list(t, a, site, 5*time.Minute); got != want || err != nil {
		t.Errorf("crawl = %v and printed\n%swant\n%s", err, got, want)
	}
}

func TestLimitsApplyToEachSite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, c := setUp(t)
		sites := []string{"a.test", "b.test"}
		var wg sync.WaitGroup
		for _, site := range sites {
			wg.Go(func() { wantAllPages(t, c.Agent(1), site) })
		}
		wg.Wait()
		for _, site := range sites {
			starts := w.starts[site]
			if w.peak[site] != 2 || len(starts) != pages {
				t.Errorf("%s got %d requests, %d at once; want %d, 2 at once", site, len(starts), w.peak[site], pages)
			}
			for i := 1; i < len(starts); i++ {
				if d := starts[i].Sub(starts[i-1]); d < 190*time.Millisecond {
					t.Errorf("request %d to %s came after %v, want 200ms", i+1, site, d)
				}
			}
		}
	})
}

func TestCrawlContinuesAfterKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, c := setUp(t)
		before, err := list(t, c.Agent(1), "a.test", 3500*time.Millisecond)
		done := strings.Count(before, "\n")
		if !errors.Is(err, context.DeadlineExceeded) || done < 3 {
			t.Fatalf("the first crawl = %v after %d pages, want a stop after at least 3", err, done)
		}
		c.Kill(1)
		c.Restart(t, 1)
		wantAllPages(t, c.Agent(1), "a.test")
		for n := 1; n <= done; n++ {
			if got := len(w.starts[fmt.Sprint("http://a.test/", n)]); got != 1 {
				t.Errorf("page %d was fetched %d times, want once", n, got)
			}
		}
	})
}

func TestCrawlObeysRetryAfterAndSkipsBrokenPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, c := setUp(t)
		w.busyOnce, w.broken = "http://a.test/2", "http://a.test/7"
		got, err := list(t, c.Agent(1), "a.test", 5*time.Minute)
		if err != nil || strings.Count(got, "200 http") != pages-1 || !strings.Contains(got, "failed "+w.broken) {
			t.Errorf("crawl = %v and printed\n%swant all pages, and a failure of %s", err, got, w.broken)
		}
		if s := w.starts[w.busyOnce]; len(s) != 2 || s[1].Sub(s[0]) < 30*time.Second {
			t.Errorf("the busy page was fetched at %v, want twice and 30s apart", s)
		}
	})
}
