package cmdutil

import (
	"context"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
)

// UsageError is an error in the arguments of a command.
type UsageError struct{ Err error }

func (e UsageError) Error() string { return e.Err.Error() }

func (e UsageError) Unwrap() error { return e.Err }

// Action parses the arguments of a command and runs it.
type Action struct {
	Flags func() *cmdflag.Set // for the help
	Run   func(e *Env, args []string) (status int, err error)
}

// WithOwnParser returns the action of a command that parses its arguments itself. define adds its flags.
func WithOwnParser[O any](define func(*O, *cmdflag.Set), run func(e *Env, args []string) (int, error)) Action {
	return Action{Flags: func() *cmdflag.Set { return cmdflag.New(define, new(O)) }, Run: run}
}

// WithOptions returns the action of a command whose options have the type O. define adds the flags
// that set them.
func WithOptions[O any](define func(*O, *cmdflag.Set), run func(e *Env, o *O, operands []string) (int, error)) Action {
	return WithOwnParser(define, func(e *Env, args []string) (int, error) {
		o := new(O)
		flags := cmdflag.New(define, o)
		operands, err := flags.Parse(args)
		if err != nil {
			return 0, UsageError{Err: flags.WithScriptAdvice(err)}
		}

		if o, ok := any(o).(interface{ Shared() *Common }); ok {
			e.Quiet = o.Shared().Quiet
		}
		if notice := flags.ScriptNotice(); notice != "" {
			e.Warn("%s", notice) // also with -q, which may have been meant for the script
		}
		for _, warning := range flags.RepeatWarnings() {
			e.WarnOf(warning)
		}

		e.Args = args
		return run(e, o, operands)
	})
}

// withCommon is a pointer to options that embed Common.
type withCommon[O any] interface {
	*O
	Shared() *Common
}

// agentAction is the body of a command that calls an agent.
type agentAction[O any] = func(ctx context.Context, e *Env, cl *client.Client, o *O, operands []string) (int, error)

// WithAgent returns the action of a command that calls the agent. It parses the options as
// WithOptions does, connects to the agent, and closes the connection when run returns.
func WithAgent[O any, P withCommon[O]](define func(*O, *cmdflag.Set), run agentAction[O]) Action {
	return withClient[O, P](define, run, connectAsUsual)
}

func connectAsUsual(e *Env, o *Common, _ []string) (*client.Client, error) { return e.Connect(o) }

// WithAgentOfJob is like WithAgent, for a command whose first operand identifies a job. If that job
// belongs to a program that embeds an agent, it connects to that program instead.
func WithAgentOfJob[O any, P withCommon[O]](define func(*O, *cmdflag.Set), run agentAction[O]) Action {
	return withClient[O, P](define, run, (*Env).connectForJob)
}

func withClient[O any, P withCommon[O]](define func(*O, *cmdflag.Set), run agentAction[O], connect func(*Env, *Common, []string) (*client.Client, error)) Action {
	return WithOptions(define, func(e *Env, o *O, operands []string) (int, error) {
		cl, err := connect(e, P(o).Shared(), operands)
		if err != nil {
			return 0, err
		}
		defer cl.Close()

		return run(context.Background(), e, cl, o, operands)
	})
}

// OnlyCommon returns a function that defines the common flags alone. check validates the operands.
func OnlyCommon(check func(operands []string) error) func(*Common, *cmdflag.Set) {
	return func(o *Common, f *cmdflag.Set) {
		f.Finish = check
		o.Define(f)
	}
}

// NoOptions are the options of a command that has none.
type NoOptions struct{}

// NoFlags defines no flags, and allows any operands.
func NoFlags(_ *NoOptions, f *cmdflag.Set) { f.Finish = func([]string) error { return nil } }

// OnlySwitch returns a function that defines a single switch.
func OnlySwitch(name, usage string) func(*bool, *cmdflag.Set) {
	return func(value *bool, f *cmdflag.Set) { f.Bool(value, name, usage) }
}
