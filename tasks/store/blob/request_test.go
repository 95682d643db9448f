package blob

import (
	"context"
	"net/http"
	"path"
)

// requestIn returns the request for the blob at url.
func requestIn(k Kin, client *http.Client, url, name string, size int64) Request {
	from := func(string, bool) Route { return Route{URL: url, Transport: client.Transport} }
	return Request{Name: name, Size: size, From: from, Wishes: Wishes{Kin: k}}
}

func (s *Store) fetchFrom(ctx context.Context, client *http.Client, url, hash string, size int64, report Report) (*Held, error) {
	from := func(string, bool) Route { return Route{URL: url, Transport: client.Transport, Report: report} }
	return s.Fetch(ctx, Request{Name: hash, Size: size, From: from})
}

// receive downloads the staged blob at url.
func (s *Store) receive(ctx context.Context, client *http.Client, url string, size int64) (hash string, _ error) {
	return s.receiveIn(ctx, Wishes{}, client, url, size)
}

func (s *Store) receiveIn(ctx context.Context, w Wishes, client *http.Client, url string, size int64) (hash string, _ error) {
	r := requestIn(Kin{}, client, url, path.Base(url), size)
	r.Wishes = w
	r.IsStaged = true
	return s.Download(ctx, r)
}
