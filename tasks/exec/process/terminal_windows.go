package process

import "github.com/scagent/scagent/tasks"

var errNoTerminals = &Error{Code: tasks.Internal, Fault: tasks.FaultStart, Text: "Windows workers don't support terminals; hint: run the command without one, or choose another worker"}

func (*Terminal) applySizeLocked() {}
