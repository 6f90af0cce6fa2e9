package group

import (
	"testing"
)

func TestReconcile(t *testing.T) {
	none := partitions{}
	owned := func(ps partitions) ownership { return &ps }
	tests := []struct {
		name  string
		from  currentAssignment
		to    target
		owned ownership
		taken partitions // owned by other members
		want  currentAssignment
	}{
		{
			"a new member gets the free partitions",
			currentAssignment{},
			target{1, parts(1, 0, 1)},
			&none, nil,
			currentAssignment{epoch: 1, assigned: parts(1, 0, 1)},
		},
		{
			"a new member waits for partitions that others own",
			currentAssignment{},
			target{1, parts(1, 0, 1)},
			&none, parts(1, 1),
			currentAssignment{epoch: 1, state: awaiting, assigned: parts(1, 0)},
		},
		{
			"a waiting member gets a partition once it is free",
			currentAssignment{epoch: 1, state: awaiting, assigned: parts(1, 0)},
			target{1, parts(1, 0, 1)},
			nil, nil,
			currentAssignment{epoch: 1, assigned: parts(1, 0, 1)},
		},
		{
			"nothing new",
			currentAssignment{epoch: 2, previous: 1, assigned: parts(1, 0)},
			target{2, parts(1, 0)},
			nil, nil,
			currentAssignment{epoch: 2, previous: 1, assigned: parts(1, 0)},
		},
		{
			"reassigned partitions are revoked first",
			currentAssignment{epoch: 1, assigned: parts(1, 0, 1)},
			target{2, parts(1, 0, 2)},
			nil, nil,
			currentAssignment{epoch: 1, state: revoking, assigned: parts(1, 0), revoked: parts(1, 1)},
		},
		{
			"a heartbeat without partitions confirms no revocation",
			currentAssignment{epoch: 1, state: revoking, assigned: parts(1, 0), revoked: parts(1, 1)},
			target{2, parts(1, 0, 2)},
			nil, nil,
			currentAssignment{epoch: 1, state: revoking, assigned: parts(1, 0), revoked: parts(1, 1)},
		},
		{
			"a heartbeat that still lists the partition confirms no revocation",
			currentAssignment{epoch: 1, state: revoking, assigned: parts(1, 0), revoked: parts(1, 1)},
			target{2, parts(1, 0, 2)},
			owned(parts(1, 0, 1)), nil,
			currentAssignment{epoch: 1, state: revoking, assigned: parts(1, 0), revoked: parts(1, 1)},
		},
		{
			"the member advances after revoking",
			currentAssignment{epoch: 1, state: revoking, assigned: parts(1, 0), revoked: parts(1, 1)},
			target{3, parts(1, 0, 2)},
			owned(parts(1, 0)), nil,
			currentAssignment{epoch: 3, previous: 1, assigned: parts(1, 0, 2)},
		},
		{
			"a new target requires another revocation",
			currentAssignment{epoch: 1, state: revoking, assigned: parts(1, 0), revoked: parts(1, 1)},
			target{3, parts(1, 2)},
			owned(parts(1, 0)), nil,
			currentAssignment{epoch: 1, state: revoking, revoked: parts(1, 0)},
		},
		{
			"a waiting member may lose its partitions",
			currentAssignment{epoch: 2, previous: 1, state: awaiting, assigned: parts(1, 0)},
			target{3, parts(1, 1)},
			nil, parts(1, 1),
			currentAssignment{epoch: 2, previous: 1, state: revoking, revoked: parts(1, 0)},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := reconcile(tt.from, tt.to, tt.owned, func(p partition) bool { return !tt.taken.has(p) })
			if !got.same(tt.want) {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}
