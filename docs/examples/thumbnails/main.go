// Thumbnails is a web service that scales images on all nodes that run it.
//
//	thumbnails -name w1                  # on each host: scales images for other nodes
//	thumbnails -http 127.0.0.1:8080      # on any host: also serves HTTP
//	curl --data-binary @photo.jpg 'http://127.0.0.1:8080/?width=200' > small.jpg
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

const (
	maxBytes  = 64 << 20  // size of a posted image
	maxPixels = 100 << 20 // of a posted image, because a small file can claim any number
	maxWidth  = 4096      // of a thumbnail; also its maximum height
)

type job struct {
	Image []byte
	Width int
}

type thumbnail struct {
	Image        []byte
	Format, Node string
}

// scale runs on any node. NoRetry marks an image that no node can read.
var scale = tasks.NewFunc("scale", func(ctx context.Context, j job) (thumbnail, error) {
	c, format, err := image.DecodeConfig(bytes.NewReader(j.Image))
	if err == nil && c.Width*c.Height > maxPixels {
		err = fmt.Errorf("the image has %d x %d pixels, more than %d", c.Width, c.Height, maxPixels)
	}
	if err != nil {
		return thumbnail{}, tasks.NoRetry(err)
	}
	from, _, err := image.Decode(bytes.NewReader(j.Image))
	if err != nil {
		return thumbnail{}, tasks.NoRetry(err)
	}
	b := from.Bounds()
	to := image.NewRGBA(image.Rect(0, 0, j.Width, min(max(1, b.Dy()*j.Width/b.Dx()), maxWidth)))
	for y := range to.Rect.Dy() {
		for x := range to.Rect.Dx() { // copies the nearest pixel
			to.Set(x, y, from.At(b.Min.X+x*b.Dx()/to.Rect.Dx(), b.Min.Y+y*b.Dy()/to.Rect.Dy()))
		}
	}
	var out bytes.Buffer
	if format == "png" {
		err = png.Encode(&out, to)
	} else {
		err = jpeg.Encode(&out, to, nil)
	}
	return thumbnail{out.Bytes(), format, tasks.FromContext(ctx).Node}, err
})

func main() {
	agent.RunHelper()
	log.SetFlags(0)
	cfg := agent.EmbeddedConfig()
	cfg.Temporary = true
	flag.StringVar(&cfg.Name, "name", "", "`NAME` of this node (default: the host's)")
	flag.StringVar(&cfg.Cluster, "cluster", "thumbnails", "`NAME` of the pool")
	flag.StringVar(&cfg.Bind, "bind", "", "`ADDR[:PORT]` to listen at (default: all)")
	join := flag.String("join", "", "`ADDR` of another node, for networks without multicast")
	listen := flag.String("http", "", "`ADDR:PORT` to serve HTTP at")
	flag.Parse()
	if *join != "" {
		cfg.Join = []string{*join}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Handle(scale); err != nil {
		log.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(context.Background())
	if *listen != "" {
		l, err := net.Listen("tcp", *listen)
		if err != nil {
			a.Close()
			log.Fatal(err)
		}
		fmt.Printf("serves http://%s\n", l.Addr())
		go http.Serve(l, handler(a))
	}
	fmt.Printf("%s works at %s\n", a.Self().Name, a.Self().AddrPort)
	<-ctx.Done()
}

func handler(a *agent.Agent) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		width, err := strconv.Atoi(r.URL.Query().Get("width"))
		if err != nil || width < 1 || width > maxWidth {
			http.Error(w, fmt.Sprintf("width must be from 1 to %d", maxWidth), http.StatusBadRequest)
			return
		}
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBytes))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		// The call ends with the request, or after a minute. If its worker fails, another one repeats it.
		ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
		defer cancel()
		t, err := scale.Call(ctx, a, tasks.Any(), job{body, width})
		if err != nil {
			log.Print(err)
			http.Error(w, err.Error(), status(err))
			return
		}
		w.Header().Set("Content-Type", "image/"+t.Format)
		w.Header().Set("Scaled-By", t.Node)
		w.Write(t.Image)
	}
}

func status(err error) int {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return http.StatusGatewayTimeout
	case errors.Is(err, tasks.ErrFailed):
		return http.StatusUnprocessableEntity
	}
	return http.StatusServiceUnavailable // there is no worker, or the last one was lost
}
