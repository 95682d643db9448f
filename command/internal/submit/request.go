package submit

import (
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/tasks/aspect/programs"
)

// request returns the submit request and the builder for its task. The caller still has to add the
// task, and call SetOptions. request reads local files and the beginning of standard input, but
// doesn't modify or upload anything.
func (o *Options) request(stdin io.Reader, note func(string)) (*api.SubmitRequest, *taskbuild.Builder, error) {
	if o.task != "" {
		return o.requestOfFile(stdin, note)
	}

	shared, err := o.SharedPart(note)
	if err != nil {
		return nil, nil, err
	}

	if o.takesUnaskedInput() {
		shared.Stdin, o.leavesInputUnsent = unaskedInput(stdin)
	}
	if o.leavesInputUnsent {
		programs.MarkUnsentInput(&shared.Task)
	}

	b, err := o.readWithStdin(shared, stdin)
	return &api.SubmitRequest{Target: o.Target}, b, err
}

func (o *Options) readWithStdin(shared taskbuild.Shared, stdin io.Reader) (*taskbuild.Builder, error) {
	o.reuser.DescribeShared(&shared)
	if o.stdin {
		shared.Stdin = stdin
		isStoredWhole := o.Detach || o.RunOptions.Reuse || o.RunOptions.Limits != ""
		shared.StreamsStdin = !isStoredWhole
	}
	return o.Read(shared)
}
