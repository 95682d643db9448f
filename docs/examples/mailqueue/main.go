// Mailqueue sends a welcome mail to each new user, and a reminder later. Each node that runs it accepts and sends mail.
//
//	mailqueue -smtp 127.0.0.1:25 -from hello@example.org
//	curl -d email=ann@example.org http://127.0.0.1:8080/signup
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/mail"
	"net/smtp"
	"net/textproto"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

var (
	server   = flag.String("smtp", "127.0.0.1:25", "`ADDR:PORT` of the mail server")
	from     = flag.String("from", "hello@example.org", "`ADDRESS` of the sender")
	remind   = flag.Duration("remind", 24*time.Hour, "`TIME` from the signup to the reminder")
	rate     = flag.Int("rate", 10, "send at most `N` mails a second")
	sendMail = smtp.SendMail // tests replace it
)

type message struct{ To, Subject, Body string }

// deliver is the task type and its handler.
var deliver = tasks.NewFunc("mail.deliver", func(_ context.Context, m message) (struct{}, error) {
	text := fmt.Appendf(nil, "From: %s\r\nTo: %s\r\nSubject: %s\r\n\r\n%s\r\n", *from, m.To, m.Subject, m.Body)
	err := sendMail(*server, nil, *from, []string{m.To}, text)
	if reply := (*textproto.Error)(nil); errors.As(err, &reply) {
		if reply.Code >= 500 { // such as an unknown mailbox
			return struct{}{}, tasks.NoRetry(err)
		}
		return struct{}{}, tasks.RetryAfter(5*time.Minute, err) // such as greylisting
	}
	return struct{}{}, err
}).With(tasks.CallOptions{Retry: 25, RetryWait: 15 * time.Second})

// logged is middleware that logs each attempt.
func logged(ctx context.Context, next func(context.Context) error) error {
	err := next(ctx)
	info := tasks.FromContext(ctx)
	log.Printf("%s: job=%s attempt=%d request=%q error=%v", info.Function, info.Task, info.Attempt, tasks.Metadata(ctx)["request"], err)
	return err
}

func register(a *agent.Agent) error { return errors.Join(a.Use(logged), a.Handle(deliver)) }

// signup answers when both mails are on disk. Their keys make it safe to repeat the request.
func signup(a *agent.Agent) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		to, err := mail.ParseAddress(r.FormValue("email"))
		if err != nil {
			http.Error(w, "email must be an address such as ann@example.org", http.StatusBadRequest)
			return
		}
		ctx := tasks.WithMetadata(r.Context(), map[string]string{"request": r.Header.Get("X-Request-Id")})
		limits := []tasks.Limit{{Name: "mail", N: *rate, Per: time.Second}}
		urgent := deliver.With(tasks.CallOptions{Priority: 10})
		_, err = urgent.Enqueue(ctx, a, message{to.Address, "Welcome", "Your account is ready."},
			tasks.JobOptions{Key: "welcome/" + to.Address, Limits: limits})
		if err == nil {
			_, err = deliver.Enqueue(ctx, a, message{to.Address, "Reminder", "Have you tried your account?"},
				tasks.JobOptions{Key: "reminder/" + to.Address, At: time.Now().Add(*remind), Limits: limits})
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusAccepted)
	}
}

func main() {
	cfg := agent.EmbeddedConfig()
	flag.StringVar(&cfg.StateDir, "state", "mailqueue-state", "`DIR` that keeps the jobs")
	flag.StringVar(&cfg.Cluster, "cluster", "mailqueue", "`NAME` of the pool")
	flag.IntVar(&cfg.Slots, "concurrency", 10, "send `N` mails at once")
	listen := flag.String("http", "127.0.0.1:8080", "`ADDR:PORT` to serve HTTP at")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second ^C ends the program at once
	a, err := agent.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(register(a), a.Start(ctx)); err != nil {
		log.Fatal(err)
	}
	defer a.Stop(context.Background()) // waits for the mails that are being sent
	http.Handle("POST /signup", signup(a))
	go func() { log.Fatal(http.ListenAndServe(*listen, nil)) }()
	<-ctx.Done()
}
