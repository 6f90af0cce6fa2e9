package metadata

import (
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata/metadatapb"
)

func encodeLogletRecord(rec Record) (*metadatapb.Record, error) {
	switch rec := rec.(type) {
	case OffersRecord:
		out := &metadatapb.Offers{Broker: rec.Broker}
		for _, o := range rec.Offers {
			out.Offers = append(out.Offers, &metadatapb.Offers_Offer{
				Backend: o.Backend, Plugin: o.Plugin, Address: o.Address, MaxGroups: o.MaxGroups, MaxMembers: o.MaxMembers, Unable: o.Unable, Trouble: o.Trouble,
			})
		}
		return &metadatapb.Record{Kind: &metadatapb.Record_Offers{Offers: out}}, nil
	case LogletRecord:
		out := &metadatapb.Loglet{
			Id: uint64(rec.ID), Backend: rec.Backend, Terms: rec.Terms, Leader: rec.Leader, InSync: rec.InSync,
			Formed: rec.Formed, Returning: rec.Returning, Ending: rec.Ending, Slots: rec.Slots,
		}
		for _, m := range rec.Members {
			out.Members = append(out.Members, &metadatapb.Loglet_Member{Replica: m.ReplicaID, Broker: m.BrokerID, Address: m.Address})
		}
		return &metadatapb.Record{Kind: &metadatapb.Record_Loglet{Loglet: out}}, nil
	case RemoveLogletRecord:
		return &metadatapb.Record{Kind: &metadatapb.Record_RemoveLoglet{RemoveLoglet: &metadatapb.RemoveLoglet{Id: uint64(rec.ID)}}}, nil
	case LogletIDRecord:
		return &metadatapb.Record{Kind: &metadatapb.Record_LogletId{LogletId: &metadatapb.LogletId{Next: uint64(rec.Next)}}}, nil
	default:
		return nil, fmt.Errorf("encode metadata records: unknown record %T", rec)
	}
}

func decodeLogletRecord(r *metadatapb.Record) (Record, error) {
	switch k := r.GetKind().(type) {
	case *metadatapb.Record_Offers:
		rec := OffersRecord{Broker: k.Offers.GetBroker()}
		for _, o := range k.Offers.GetOffers() {
			rec.Offers = append(rec.Offers, Offer{
				Backend: o.GetBackend(), Plugin: o.GetPlugin(), Address: o.GetAddress(), MaxGroups: o.GetMaxGroups(), MaxMembers: o.GetMaxMembers(),
				Unable: o.GetUnable(), Trouble: o.GetTrouble(),
			})
		}
		return rec, nil
	case *metadatapb.Record_Loglet:
		in := k.Loglet
		l := Loglet{
			ID: consensus.GroupID(in.GetId()), Backend: in.GetBackend(), Terms: in.GetTerms(), Leader: in.GetLeader(), InSync: in.GetInSync(),
			Formed: in.GetFormed(), Returning: in.GetReturning(), Ending: in.GetEnding(), Slots: in.GetSlots(),
		}
		for _, m := range in.GetMembers() {
			l.Members = append(l.Members, consensus.Member{ReplicaID: m.GetReplica(), BrokerID: m.GetBroker(), Address: m.GetAddress(), Role: consensus.Voter})
		}
		return LogletRecord{l}, nil
	case *metadatapb.Record_RemoveLoglet:
		return RemoveLogletRecord{ID: consensus.GroupID(k.RemoveLoglet.GetId())}, nil
	case *metadatapb.Record_LogletId:
		return LogletIDRecord{Next: consensus.GroupID(k.LogletId.GetNext())}, nil
	default:
		return nil, fmt.Errorf("unknown kind of record")
	}
}

func encodeSlot(s *Slot) *metadatapb.Slot {
	if s == nil {
		return nil
	}
	return &metadatapb.Slot{Loglet: uint64(s.Loglet), Stage: int32(s.Stage), Number: s.Number, Offset: s.Offset}
}

func decodeSlot(s *metadatapb.Slot) *Slot {
	if s == nil {
		return nil
	}
	return &Slot{Loglet: consensus.GroupID(s.GetLoglet()), Stage: Stage(s.GetStage()), Number: s.GetNumber(), Offset: s.GetOffset()}
}
