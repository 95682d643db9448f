package jobs

import (
	"cmp"
	"context"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

const (
	// maxSampled is how many tasks of a batch, spread over it, go into a report's medians and means. The slowest tasks and
	// the peak memory cover all tasks.
	maxSampled = 1000

	// maxRanked is how many of the slowest tasks and hosts a report names.
	maxRanked = 5
)

// Report returns statistics on the run times and memory use of a job, a round or a task.
func (svc *Service) Report(ctx context.Context, id tasks.ID) (api.Report, error) {
	c := call{route: "GET /v1/runs/{id}/report", ref: Ref{ID: id}}
	return atOwner(ctx, svc, c, func() (api.Report, error) {
		report, err := svc.report(id)
		return report, svc.unknown(id, err)
	})
}

func (svc *Service) report(id tasks.ID) (report api.Report, err error) {
	run, err := svc.runOf(id)
	if err != nil {
		return report, err
	}

	if run.Every() != "" {
		report.Failures, err = run.FailedRuns()
		return report, err
	}

	job, err := run.Job(id)
	if err != nil {
		return report, err
	}
	if job == nil {
		job = run.Alone(id)
	}

	report = reportOf(job.Sample(maxSampled))
	if t := report.Largest; t != nil {
		need, _ := tasks.ParseResources(job.NeedOf(t.ID)) // it was validated at submission
		report.NeedMemoryBytes = need[tasks.Memory]
	}
	return report, nil
}

func reportOf(s master.Sample) api.Report {
	report := api.Report{Sampled: s.IsPartial, OnlyLast: s.IsTail}

	var measured []tasks.Result
	for _, r := range s.Spread {
		if _, hasRun := r.RunTime(); hasRun {
			measured = append(measured, r)
		} else if r.Reused {
			report.Reused++
		}
	}

	spread := each(measured, taskReportOf)
	report.Measured = len(measured)
	report.MedianSeconds = medianSeconds(spread)
	report.Mean = meanTimeSpent(measured)
	report.Hosts = slowestHosts(spread)

	all := slices.Concat(spread, each(s.Extremes, taskReportOf))
	report.Largest = largest(all)
	report.Slowest = slowest(all)
	return report
}

func taskReportOf(r tasks.Result) api.TaskReport {
	took, _ := r.RunTime()
	return api.TaskReport{
		ID:              r.ID,
		Input:           r.Input,
		Worker:          r.Worker,
		Seconds:         took.Seconds(),
		PeakMemoryBytes: r.PeakMemoryBytes(),
		PeakIsSum:       r.Cost.OrZero().MemoryBytes > 0,
	}
}

func medianSeconds(list []api.TaskReport) float64 {
	n := len(list)
	if n == 0 {
		return 0
	}

	seconds := each(list, func(t api.TaskReport) float64 { return t.Seconds })
	slices.Sort(seconds)
	return (seconds[(n-1)/2] + seconds[n/2]) / 2
}

// meanTimeSpent returns the mean time that the tasks spent in each phase. It never subtracts
// timestamps from different hosts, because their clocks may differ.
func meanTimeSpent(measured []tasks.Result) (mean api.TimeSpent) {
	n := float64(len(measured))
	for _, r := range measured {
		cost := r.Cost.OrZero()
		running, _ := r.RunTime()
		waiting := max(0, r.FinishedAt.Sub(r.QueuedAt)-cost.Fetching-cost.Setup-running)

		mean.WaitingSeconds += waiting.Seconds() / n
		mean.FetchingSeconds += cost.Fetching.Seconds() / n
		mean.SetupSeconds += cost.Setup.Seconds() / n
		mean.RunningSeconds += running.Seconds() / n
	}
	return mean
}

func slowestHosts(list []api.TaskReport) (hosts []api.HostReport) {
	byWorker := map[string][]api.TaskReport{}
	for _, t := range list {
		byWorker[t.Worker] = append(byWorker[t.Worker], t)
	}

	for worker, own := range byWorker {
		hosts = append(hosts, api.HostReport{Worker: worker, Tasks: len(own), MedianSeconds: medianSeconds(own)})
	}

	slices.SortFunc(hosts, func(a, b api.HostReport) int {
		return cmp.Or(cmp.Compare(b.MedianSeconds, a.MedianSeconds), cmp.Compare(a.Worker, b.Worker))
	})
	return hosts[:min(len(hosts), maxRanked)]
}

func slowest(list []api.TaskReport) []api.TaskReport {
	slices.SortFunc(list, func(a, b api.TaskReport) int { return cmp.Or(cmp.Compare(b.Seconds, a.Seconds), a.ID.Compare(b.ID)) })
	list = slices.Compact(list)
	return list[:min(len(list), maxRanked)]
}

// largest returns the task with the highest peak memory, or nil if no task's memory use is known.
func largest(list []api.TaskReport) (found *api.TaskReport) {
	var most int64
	for _, t := range list {
		if t.PeakMemoryBytes > most {
			most = t.PeakMemoryBytes
			found = &t
		}
	}
	return found
}
