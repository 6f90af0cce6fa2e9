package api

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

const invalidRequest = int16(protocol.InvalidRequest)

// withoutAmbiguous has next answer a request, except for the things that the request would change more
// than once. As in Kafka, these are left unchanged and get INVALID_REQUEST, before authorization and
// without using up a quota.
func withoutAmbiguous(req kmsg.Request, next func() (kmsg.Response, error)) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.CreateTopicsRequest:
		name := func(t *kmsg.CreateTopicsRequestTopic) string { return t.Topic }
		return refuseEach(distinct(takeRepeated(&req.Topics, name), name), next, func(resp *kmsg.CreateTopicsResponse, t kmsg.CreateTopicsRequestTopic) {
			out := kmsg.NewCreateTopicsResponseTopic()
			out.Topic, out.ErrorCode, out.ErrorMessage = t.Topic, invalidRequest, namedTwice("topic")
			resp.Topics = append(resp.Topics, out)
		})
	case *kmsg.CreatePartitionsRequest:
		name := func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic }
		return refuseEach(distinct(takeRepeated(&req.Topics, name), name), next, func(resp *kmsg.CreatePartitionsResponse, t kmsg.CreatePartitionsRequestTopic) {
			resp.Topics = append(resp.Topics, kmsg.CreatePartitionsResponseTopic{Topic: t.Topic, ErrorCode: invalidRequest, ErrorMessage: namedTwice("topic")})
		})
	case *kmsg.DeleteTopicsRequest:
		return refuseEach(takeRepeatedDeletions(req), next, func(resp *kmsg.DeleteTopicsResponse, t kmsg.DeleteTopicsRequestTopic) {
			resp.Topics = append(resp.Topics, kmsg.DeleteTopicsResponseTopic{Topic: t.Topic, TopicID: t.TopicID, ErrorCode: invalidRequest, ErrorMessage: namedTwice("topic")})
		})
	case *kmsg.AlterConfigsRequest: // Kafka answers every copy of a resource
		repeated := takeRepeated(&req.Resources, func(r *kmsg.AlterConfigsRequestResource) metadata.ConfigResource {
			return metadata.ResourceOf(metadata.ResourceType(r.ResourceType), r.ResourceName)
		})
		return refuseEach(repeated, next, func(resp *kmsg.AlterConfigsResponse, r kmsg.AlterConfigsRequestResource) {
			resp.Resources = append(resp.Resources, kmsg.AlterConfigsResponseResource{
				ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: invalidRequest, ErrorMessage: namedTwice("resource"),
			})
		})
	case *kmsg.IncrementalAlterConfigsRequest:
		repeated := takeRepeated(&req.Resources, func(r *kmsg.IncrementalAlterConfigsRequestResource) metadata.ConfigResource {
			return metadata.ResourceOf(metadata.ResourceType(r.ResourceType), r.ResourceName)
		})
		return refuseEach(repeated, next, func(resp *kmsg.IncrementalAlterConfigsResponse, r kmsg.IncrementalAlterConfigsRequestResource) {
			resp.Resources = append(resp.Resources, kmsg.IncrementalAlterConfigsResponseResource{
				ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: invalidRequest, ErrorMessage: namedTwice("resource"),
			})
		})
	case *kmsg.AlterClientQuotasRequest:
		return refuseEach(distinct(takeRepeated(&req.Entries, entityKey), entityKey), next, func(resp *kmsg.AlterClientQuotasResponse, e kmsg.AlterClientQuotasRequestEntry) {
			out := kmsg.AlterClientQuotasResponseEntry{ErrorCode: invalidRequest, ErrorMessage: namedTwice("entity")}
			for _, part := range e.Entity {
				out.Entity = append(out.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
			}
			resp.Entries = append(resp.Entries, out)
		})
	}
	return next()
}

func namedTwice(what string) *string {
	return new("the request names this " + what + " more than once")
}

// refuseEach calls next, and then refuse with its response and each of refused.
func refuseEach[T any, Resp kmsg.Response](refused []T, next func() (kmsg.Response, error), refuse func(Resp, T)) (kmsg.Response, error) {
	answer, err := next()
	if err != nil {
		return nil, err
	}
	resp, ok := answer.(Resp)
	if !ok {
		return nil, fmt.Errorf("got a response of type %T instead of %T", answer, resp)
	}
	for _, item := range refused {
		refuse(resp, item)
	}
	return resp, nil
}

// takeRepeated removes all elements whose key occurs more than once, and returns them.
func takeRepeated[T any, K comparable](list *[]T, key func(*T) K) (repeated []T) {
	times := make(map[K]int, len(*list))
	for i := range *list {
		times[key(&(*list)[i])]++
	}
	*list = slices.DeleteFunc(*list, func(item T) bool {
		again := times[key(&item)] > 1
		if again {
			repeated = append(repeated, item)
		}
		return again
	})
	return repeated
}

// takeRepeatedDeletions removes the names and ids that occur more than once, and returns each once. A
// request with both names and ids is left to the controller, because matching them before authorization
// would reveal which id a name has.
func takeRepeatedDeletions(req *kmsg.DeleteTopicsRequest) []kmsg.DeleteTopicsRequestTopic {
	type reference struct {
		name   string
		byName bool
		id     metadata.UUID
	}
	key := func(t *kmsg.DeleteTopicsRequestTopic) reference {
		if t.Topic == nil {
			return reference{id: t.TopicID}
		}
		return reference{*t.Topic, true, t.TopicID}
	}
	byName := func(t kmsg.DeleteTopicsRequestTopic) bool { return t.Topic != nil }
	if slices.ContainsFunc(req.Topics, byName) && slices.ContainsFunc(req.Topics, func(t kmsg.DeleteTopicsRequestTopic) bool { return !byName(t) }) {
		return nil
	}
	repeated := takeRepeated(&req.Topics, key)
	for _, name := range takeRepeated(&req.TopicNames, itself) {
		repeated = append(repeated, kmsg.DeleteTopicsRequestTopic{Topic: &name})
	}
	return distinct(repeated, key)
}

// entityKey is equal for entries with the same quota entity, in any order of its parts.
func entityKey(e *kmsg.AlterClientQuotasRequestEntry) string {
	parts := make([]string, len(e.Entity))
	for i, part := range e.Entity {
		parts[i] = fmt.Sprintf("%q", part.Type)
		if part.Name != nil {
			parts[i] += fmt.Sprintf("=%q", *part.Name)
		}
	}
	slices.Sort(parts)
	return fmt.Sprint(parts)
}
