package process

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/scagent/scagent/membership/backoff"
)

const (
	// leftWait is how long the other processes may take to end after the main process has exited by itself.
	leftWait = time.Second
	// killWait bounds the wait for killed processes. One remains longer only if a driver holds it.
	killWait = 5 * time.Second
	// maxLeft is the most program names listed in Exit.Left.
	maxLeft = 3
	// killedStatus is the exit status of a killed process.
	killedStatus = 1
)

// resumeProcess resumes all threads of a process. ResumeThread needs the handle of the thread, which package os closes.
var resumeProcess = windows.NewLazySystemDLL("ntdll.dll").NewProc("NtResumeProcess")

// job is a job object with the processes of one task. A process cannot leave it. Windows kills them when the handle
// of the job is closed, also if the agent dies.
type job struct {
	handle windows.Handle
	main   windows.Handle // of the main process; 0 before adopt
}

func newJob() (*job, error) {
	handle, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return nil, os.NewSyscallError("CreateJobObject", err)
	}

	// The second flag ends a process that crashes, which would otherwise wait for a click in a dialog.
	limits := &windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION{}
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE | windows.JOB_OBJECT_LIMIT_DIE_ON_UNHANDLED_EXCEPTION

	if err := setLimits(handle, uintptr(unsafe.Pointer(limits)), uint32(unsafe.Sizeof(*limits))); err != nil {
		windows.CloseHandle(handle)
		return nil, os.NewSyscallError("SetInformationJobObject", err)
	}
	return &job{handle: handle}, nil
}

// setLimits sets the limits of a job. The directive keeps Go from moving the struct that limits
// points to during the call.
//
//go:uintptrescapes
func setLimits(job windows.Handle, limits uintptr, size uint32) error {
	_, err := windows.SetInformationJobObject(job, windows.JobObjectExtendedLimitInformation, limits, size)
	return err
}

// adopt puts a suspended process into the job, and resumes it. So each process that it starts is in the job too.
func (j *job) adopt(pid int) (err error) {
	const access = windows.PROCESS_SET_QUOTA | windows.PROCESS_TERMINATE | windows.PROCESS_SUSPEND_RESUME | windows.SYNCHRONIZE
	if j.main, err = windows.OpenProcess(access, false, uint32(pid)); err != nil {
		return os.NewSyscallError("OpenProcess", err)
	}

	if err := windows.AssignProcessToJobObject(j.handle, j.main); err != nil {
		return os.NewSyscallError("AssignProcessToJobObject", err)
	}

	if status, _, _ := resumeProcess.Call(uintptr(j.main)); status != 0 {
		return os.NewSyscallError("NtResumeProcess", windows.NTStatus(status))
	}
	return nil
}

// awaitMain waits until the main process has exited.
func (j *job) awaitMain() { windows.WaitForSingleObject(j.main, windows.INFINITE) }

// awaitEmpty waits until the job has no processes, at most for the time limit.
func (j *job) awaitEmpty(limit time.Duration) {
	deadline := time.Now().Add(limit)
	pauses := backoff.Pauses{First: time.Millisecond, Max: 50 * time.Millisecond}
	for pause := pauses.First; len(j.pids()) > 0 && time.Now().Before(deadline); pause = pauses.Next(pause) {
		time.Sleep(pause)
	}
}

// pids returns the ids of the job's processes, or of the first ones if there are many.
func (j *job) pids() []uintptr {
	list := &struct { // JOBOBJECT_BASIC_PROCESS_ID_LIST
		assigned, listed uint32
		pids             [64]uintptr
	}{}

	queryProcesses(j.handle, uintptr(unsafe.Pointer(list)), uint32(unsafe.Sizeof(*list)))
	return list.pids[:min(list.listed, uint32(len(list.pids)))]
}

// queryProcesses fills list with the processes of a job. Errors are ignored, because the list is
// then either empty or filled to capacity.
//
//go:uintptrescapes
func queryProcesses(job windows.Handle, list uintptr, size uint32) {
	windows.QueryInformationJobObject(job, windows.JobObjectBasicProcessIdList, list, size, nil)
}

// programs returns the names of the programs in the job, for Exit.Left.
func (j *job) programs() []string {
	var names []string
	for _, pid := range j.pids() {
		name := programName(uint32(pid))
		if name != "" && !strings.EqualFold(name, "conhost.exe") { // Windows starts it for the console
			names = append(names, name)
		}
	}

	slices.Sort(names)
	names = slices.Compact(names)
	if more := len(names) - maxLeft; more > 0 {
		names = append(names[:maxLeft], fmt.Sprintf("%d more", more))
	}
	return names
}

// programName returns the name of the program of a process, or "" if the process has ended.
func programName(pid uint32) string {
	process, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, pid)
	if err != nil {
		return ""
	}
	defer windows.CloseHandle(process)

	path := make([]uint16, windows.MAX_LONG_PATH)
	size := uint32(len(path))
	if err := windows.QueryFullProcessImageName(process, 0, &path[0], &size); err != nil {
		return ""
	}
	return filepath.Base(windows.UTF16ToString(path[:size]))
}

// kill kills all processes, and waits until they have ended and so released their files.
func (j *job) kill() {
	windows.TerminateJobObject(j.handle, killedStatus) // if this fails, close kills them
	j.awaitEmpty(killWait)
}

func (j *job) close() {
	if j.main != 0 {
		windows.CloseHandle(j.main)
	}
	windows.CloseHandle(j.handle)
}
