// Reports is a web service that sums the sales of a customer on a day. Each report is a durable and unique job, and a
// schedule orders the reports of yesterday. README.md shows its use.
package main

import (
	"bytes"
	"context"
	"crypto/subtle"
	"encoding/csv"
	"encoding/json"
	"errors"
	"flag"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

type order struct{ Customer, Day string }

type report struct{ Sales, Cents int }

type service struct {
	agent *agent.Agent
	sales func() ([][]string, error) // rows of customer, day and cents
	sum   tasks.Func[order, report]
	daily tasks.Func[struct{}, int]
}

// newService registers the functions with an agent that has not started yet.
func newService(a *agent.Agent, sales func() ([][]string, error)) (*service, error) {
	s := &service{agent: a, sales: sales}
	s.sum = tasks.NewFunc("sum", s.sumSales).With(tasks.CallOptions{Retry: 5, RetryWait: 10 * time.Second})
	s.daily = tasks.NewFunc("daily", s.orderYesterday).With(tasks.CallOptions{Retry: 5, RetryWait: time.Minute})
	return s, a.Handle(s.sum, s.daily)
}

func (s *service) sumSales(_ context.Context, o order) (r report, err error) {
	rows, err := s.sales()
	for _, row := range rows {
		if row[0] == o.Customer && row[1] == o.Day {
			cents, err := strconv.Atoi(row[2])
			if err != nil {
				return r, tasks.NoRetry(err)
			}
			r.Sales, r.Cents = r.Sales+1, r.Cents+cents
		}
	}
	if err == nil && r.Sales == 0 {
		err = tasks.NoRetry(tasks.Coded("no_sales", errors.New("no sales on that day"), o))
	}
	return r, err
}

// enqueue returns the job of a report. The key makes all requests for a report share one job.
func (s *service) enqueue(ctx context.Context, o order) (tasks.Job[report], error) {
	return s.sum.Enqueue(ctx, s.agent, o, tasks.JobOptions{Key: o.Day + "/" + o.Customer})
}

// orderYesterday orders a report for each customer of yesterday, and returns the number of new jobs.
func (s *service) orderYesterday(ctx context.Context, _ struct{}) (added int, err error) {
	day := time.Now().AddDate(0, 0, -1).Format(time.DateOnly)
	rows, err := s.sales()
	for _, row := range rows {
		if row[1] != day {
			continue
		}
		if job, err := s.enqueue(ctx, order{row[0], day}); err != nil {
			return added, err
		} else if !job.Duplicate {
			added++
		}
	}
	return added, err
}

func (s *service) post(w http.ResponseWriter, r *http.Request) {
	o := order{r.FormValue("customer"), r.FormValue("day")}
	if day, err := time.ParseInLocation(time.DateOnly, o.Day, time.Local); err != nil || day.AddDate(0, 0, 1).After(time.Now()) {
		http.Error(w, "day must be a past date such as 2026-01-31", http.StatusBadRequest)
	} else if job, err := s.enqueue(r.Context(), o); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	} else {
		http.Redirect(w, r, "/reports/"+job.ID.String(), http.StatusSeeOther)
	}
}

func (s *service) get(w http.ResponseWriter, r *http.Request) {
	id, err := tasks.ParseID(r.PathValue("id"))
	if err != nil {
		http.NotFound(w, r)
		return
	}
	var coded *tasks.CodedError
	switch result, state, err := s.sum.Job(s.agent, id).Status(r.Context()); {
	case err == nil && state.Final():
		json.NewEncoder(w).Encode(result)
	case err == nil:
		http.Error(w, "the report is not ready; ask again", http.StatusAccepted)
	case errors.Is(err, tasks.ErrUnknown), errors.As(err, &coded) && coded.Code == "no_sales":
		http.Error(w, err.Error(), http.StatusNotFound)
	default:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

func (s *service) handler(password string) http.HandlerFunc {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /reports", s.post)
	mux.HandleFunc("GET /reports/{id}", s.get)
	mux.Handle("/jobs/", s.agent.Page("/jobs/"))
	return func(w http.ResponseWriter, r *http.Request) {
		if _, given, _ := r.BasicAuth(); password == "" || subtle.ConstantTimeCompare([]byte(given), []byte(password)) != 1 {
			w.Header().Set("WWW-Authenticate", `Basic realm="reports"`)
			http.Error(w, "log in with the PASSWORD of the service", http.StatusUnauthorized)
			return
		}
		mux.ServeHTTP(w, r)
	}
}

func main() {
	cfg := agent.EmbeddedConfig()
	flag.StringVar(&cfg.StateDir, "state", "reports-state", "`DIR` that keeps the jobs")
	flag.StringVar(&cfg.Cluster, "cluster", "reports", "`NAME` of the pool")
	file := flag.String("sales", "sales.csv", "`FILE` with lines of customer,day,cents")
	listen := flag.String("http", "127.0.0.1:8080", "`ADDR:PORT` to serve HTTP at")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	s, err := newService(a, func() ([][]string, error) {
		text, err := os.ReadFile(*file)
		if err != nil {
			return nil, err
		}
		rows := csv.NewReader(bytes.NewReader(text))
		rows.FieldsPerRecord = 3
		return rows.ReadAll()
	})
	if err := errors.Join(err, a.Start(ctx)); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(context.Background())
	if _, err := agent.Every(ctx, a, "daily", "0 2 * * *", s.daily, struct{}{}, tasks.JobOptions{}); err != nil {
		log.Fatal(err)
	}
	go func() { log.Fatal(http.ListenAndServe(*listen, s.handler(os.Getenv("PASSWORD")))) }()
	<-ctx.Done()
}
