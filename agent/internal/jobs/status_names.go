package jobs

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
)

// Named finds owner's jobs with the given name on this agent and on the keepers, as
// master.Master.Named does. The list is marked as incomplete if one of them doesn't respond or has
// no index of names.
func (svc *Service) Named(ctx context.Context, name string, owner ownership.Identity) (List[api.NamedJob], error) {
	if owner.Owner == "" {
		owner.Owner = CallerOf(ctx)
	}
	query := api.OwnerQuery(owner)
	query.Set("name", name)

	list, err := listOfPool[api.NamedJob](ctx, svc.cfg.Owners(), nil, "/v1/names", query)
	list.Items = append([]api.NamedJob{}, list.Items...)
	if err != nil {
		list.Incomplete = true
		return list, err
	}

	for _, j := range svc.backend.Named(name, owner) {
		list.Items = append(list.Items, api.NamedJob{ID: j.Listed, Open: j.IsOpen, Directory: j.Dir, Removed: j.Removal})
	}
	byAge(list.Items, func(j *api.NamedJob) tasks.ID { return j.ID })
	return list, nil
}
