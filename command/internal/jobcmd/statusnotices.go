package jobcmd

import (
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
)

// addHints adds a Hint or Note field for each notice about the tasks in list, except for notices
// that the Notice and Reuse fields already show.
func addHints(b *render.Fields, width int, list ...api.TaskStatus) {
	var current *api.TaskStatus
	printer := notice.Printer{Write: func(n notice.Notice) {
		switch {
		case n.Code == notice.Omission, n.Code == notice.LeftOut, n.Code == notice.LeftProcesses:
		case n.Code == notice.SetupWarning && current.Notice != "":
		case n.Code == notice.NotReusable && len(list) == 1:
		case width > 0 && cmdmsg.HasHint(n.Text): // the remedy gets its own row
			b.Add("Note", n.Text)
		default:
			b.Add("Hint", n.Text)
		}
	}}

	for i := range list {
		current = &list[i]
		printer.Show(current, notice.Context{})
	}
	printer.Finish()
}

// warnOfData writes the notices about possibly wrong data to standard error.
func warnOfData(e *cmdutil.Env, list []api.TaskStatus) {
	printer := notice.Printer{Quiet: true, Write: func(n notice.Notice) { e.Warn("%s", n.Text) }}
	for i := range list {
		printer.Show(&list[i], notice.Context{})
	}
	printer.Finish()
}
