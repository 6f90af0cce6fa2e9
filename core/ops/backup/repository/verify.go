package repository

import (
	"context"

	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
)

// List reads all points, and checks that their chunks exist. topic is as for Point.Summary.
func (l *Location) List(ctx context.Context, topic string) (Report, error) {
	s, entries, err := l.newSurvey(ctx)
	if err != nil {
		return Report{}, err
	}
	for _, e := range entries {
		p, summary, err := s.load(ctx, e, topic)
		if err != nil {
			return Report{}, err
		}
		if p != nil {
			s.include(p, summary)
		}
		if e.archived {
			s.addFault(archived(e.name()), summary)
		}
	}
	if err := s.checkPresent(ctx); err != nil {
		return Report{}, err
	}
	return s.finish(ctx)
}

// Verify reads all points and their chunks as a restore would. It calls count concurrently with the bytes that it has read.
func (l *Location) Verify(ctx context.Context, count func(int)) (Report, error) {
	s, entries, err := l.newSurvey(ctx)
	if err != nil {
		return Report{}, err
	}
	return s.verify(ctx, entries, count)
}

func (s *survey) verify(ctx context.Context, entries []Entry, count func(int)) (Report, error) {
	for _, e := range entries {
		p, summary, err := s.load(ctx, e, "")
		if p != nil {
			s.include(p, summary)
		}
		if p != nil && p.Complete {
			_, err = p.Image()
		}
		if err := s.note(err, summary); err != nil {
			return Report{}, err
		}
	}
	err := Each(ctx, s.usedFolders(), func(ctx context.Context, folder string) error {
		_, err := s.checkFolder(ctx, folder, func(e remotelog.Entry) error {
			return s.at.Read(ctx, folder, e, e.Base, e.End, func(_ []record.Batch, buffer []byte) error {
				count(len(buffer))
				return nil
			})
		})
		return err
	})
	if err != nil {
		return Report{}, err
	}
	return s.finish(ctx)
}
