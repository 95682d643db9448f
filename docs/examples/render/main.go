// Render draws the Mandelbrot set on every scagent agent of a LAN. The hosts need not have this program.
//
//	scagent agent                                    # on each host
//	CGO_ENABLED=0 go run . -size 4000 -o set.png     # on any host
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"image"
	"image/png"
	"log"
	"maps"
	"math"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

type row struct{ Y, Size, Steps int }

// drawRow returns the pixels of a row. A point is brighter the later it escapes, and black if it never does.
var drawRow = tasks.NewFunc("draw-row", func(ctx context.Context, r row) ([]byte, error) {
	pixels := make([]byte, r.Size)
	for x := 0; x < r.Size && ctx.Err() == nil; x++ {
		c := complex(3*float64(x)/float64(r.Size)-2.25, 3*float64(r.Y)/float64(r.Size)-1.5)
		for z, n := c, 1; n <= r.Steps; z, n = z*z+c, n+1 {
			if real(z)*real(z)+imag(z)*imag(z) > 4 {
				pixels[x] = byte(min(255, 32*math.Sqrt(float64(n))))
				break
			}
		}
	}
	return pixels, ctx.Err()
})

// render has the workers draw a picture with draw. It also returns the number of rows by worker.
func render(ctx context.Context, a *agent.Agent, draw tasks.Func[row, []byte], size, steps int) (*image.Gray, map[string]int, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	batch, err := a.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 1000)
	if err != nil {
		return nil, nil, err
	}
	go func() {
		defer batch.Seal()
		for y := range size {
			t, err := draw.Task(row{y, size, steps})
			if err == nil {
				_, err = batch.Add(ctx, &t)
			}
			if err != nil {
				fail(err)
				return
			}
		}
	}()
	picture, rows := image.NewGray(image.Rect(0, 0, size, size)), map[string]int{}
	for r := range batch.Results(ctx) {
		pixels, err := draw.Result(&r)
		if err != nil {
			return nil, nil, err
		}
		copy(picture.Pix[r.Index*picture.Stride:], pixels)
		rows[r.Worker]++
	}
	return picture, rows, context.Cause(ctx)
}

func main() {
	agent.RunShipped(drawRow) // on the workers, the program serves this function and ends here
	log.SetFlags(0)
	cfg := agent.EmbeddedConfig()
	cfg.Temporary, cfg.Roles = true, []membership.Role{membership.RoleMaster}
	flag.StringVar(&cfg.Cluster, "cluster", cfg.Cluster, "`NAME` of the pool")
	flag.StringVar(&cfg.SecretFile, "secret-file", "", "`FILE` with the secret of the pool (default: this user's)")
	flag.Func("join", "`ADDR` of an agent, for networks without multicast", func(addr string) error {
		cfg.Join = append(cfg.Join, addr)
		return nil
	})
	size := flag.Int("size", 2000, "width and height in `PIXELS`")
	steps := flag.Int("steps", 5000, "follow each point for `N` steps")
	file := flag.String("o", "set.png", "`FILE` to write")
	flag.Parse()
	if *size < 1 || *size > 30_000 {
		log.Fatalf("-size is %d; want 1 to 30000", *size)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		log.Fatal(err)
	}
	picture, rows, err := render(ctx, a, drawRow.With(tasks.CallOptions{Ship: true}), *size, *steps)
	if err := errors.Join(err, a.Stop(context.Background())); err != nil {
		log.Fatal(err)
	}
	out, err := os.Create(*file)
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(png.Encode(out, picture), out.Close()); err != nil {
		log.Fatal(err)
	}
	for _, worker := range slices.Sorted(maps.Keys(rows)) {
		fmt.Printf("%s drew %d rows\n", worker, rows[worker])
	}
}
