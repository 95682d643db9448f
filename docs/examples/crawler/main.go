// Crawler lists the pages of web sites, with limits for each site. After a stop it continues where it was.
//
//	crawler -state work                                              # on other hosts: fetches pages
//	crawler -state crawl https://a.example/ https://b.example/       # prints the status and URL of each page
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/net/html"
	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

type page struct {
	Status int
	Links  []string // to the same site
}

// limits apply to each site, whichever nodes fetch its pages.
type limits struct {
	atOnce int           // requests
	pause  time.Duration // between the starts of two requests
}

var client = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

var fetch = tasks.NewFunc("fetch", func(ctx context.Context, address string) (page, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return page{}, tasks.NoRetry(err)
	}
	resp, err := client.Do(req)
	if err != nil {
		return page{}, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode >= 500 {
		seconds, _ := strconv.Atoi(resp.Header.Get("Retry-After"))
		return page{}, tasks.RetryAfter(time.Duration(max(5, seconds))*time.Second, errors.New(resp.Status))
	}
	doc, err := html.Parse(io.LimitReader(resp.Body, 1<<20))
	if err != nil {
		return page{}, err
	}
	p := page{Status: resp.StatusCode}
	add := func(link string) {
		if u, err := req.URL.Parse(link); err == nil && link != "" && u.Scheme == req.URL.Scheme && u.Host == req.URL.Host {
			u.Fragment = ""
			p.Links = append(p.Links, u.String())
		}
	}
	add(resp.Header.Get("Location"))
	for node := range doc.Descendants() {
		for _, attr := range node.Attr {
			if node.Data == "a" && attr.Key == "href" {
				add(attr.Val)
			}
		}
	}
	return p, nil
}).With(tasks.CallOptions{Retry: 3, Timeout: time.Minute})

// crawl visits a site breadth first. Each page is a job with a key. After a restart the loop gets the earlier jobs
// again, with their results, so it needs no state of its own.
func crawl(ctx context.Context, a *agent.Agent, start string, l limits, out *log.Logger) error {
	found, seen := []string{start}, map[string]bool{start: true}
	var jobs []tasks.Job[page] // jobs[i] fetches found[i]
	var next time.Time         // the earliest start of the next request
	for i := 0; i < len(found); i++ {
		for len(jobs) < min(len(found), i+l.atOnce) {
			address := found[len(jobs)]
			if now := time.Now(); next.Before(now) {
				next = now
			}
			job, err := fetch.Enqueue(ctx, a, address, tasks.JobOptions{Key: fmt.Sprintf("%x", sha256.Sum256([]byte(address))), At: next})
			if err != nil {
				return err
			}
			if !job.Duplicate {
				next = next.Add(l.pause)
			}
			jobs = append(jobs, job)
		}
		p, err := jobs[i].Wait(ctx)
		if errors.Is(err, tasks.ErrFailed) {
			out.Printf("failed %s: %v", found[i], err)
			continue
		} else if err != nil {
			return err
		}
		out.Println(p.Status, found[i])
		for _, link := range p.Links {
			if !seen[link] {
				found, seen[link] = append(found, link), true
			}
		}
	}
	return nil
}

func main() {
	cfg, l := agent.EmbeddedConfig(), limits{}
	cfg.Slots, cfg.Retain = 32, 30*24*time.Hour
	flag.StringVar(&cfg.StateDir, "state", "crawler-state", "`DIR` that keeps the jobs")
	flag.StringVar(&cfg.Cluster, "cluster", "crawler", "`NAME` of the pool")
	flag.IntVar(&l.atOnce, "at-once", 2, "at most `N` requests to a site at once")
	flag.DurationVar(&l.pause, "pause", time.Second, "`TIME` between two requests to a site")
	flag.Parse()
	l.atOnce = max(1, l.atOnce)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(a.Handle(fetch), a.Start(ctx)); err != nil {
		log.Fatal(err)
	}
	if flag.NArg() == 0 {
		<-ctx.Done()
	}
	var sites errgroup.Group
	out := log.New(os.Stdout, "", 0)
	for _, start := range flag.Args() {
		sites.Go(func() error { return crawl(ctx, a, start, l, out) })
	}
	err = sites.Wait()
	if ctx.Err() != nil {
		err = nil // a signal is no failure, because the next start continues the crawl
	}
	if err := errors.Join(err, a.Stop(context.Background())); err != nil {
		log.Fatal(err)
	}
}
