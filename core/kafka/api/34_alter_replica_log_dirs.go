package api

import (
	"context"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// alterReplicaLogDirs answers AlterReplicaLogDirs (key 34), v1 and v2. This broker has a single log
// directory, so a replica is either already in it or not on this broker.
func (a *storageAPI) alterReplicaLogDirs(_ context.Context, _ *Session, req *kmsg.AlterReplicaLogDirsRequest) (*kmsg.AlterReplicaLogDirsResponse, error) {
	img := a.images.Current()
	return answerLogDirs(req, func(dir, topic string, partition int32) int16 {
		code, _ := verdict(a.log, "alter replica log directories", a.moveTo(img, dir, topic, partition))
		return code
	}), nil
}

func answerLogDirs(req *kmsg.AlterReplicaLogDirsRequest, codeOf func(dir, topic string, partition int32) int16) *kmsg.AlterReplicaLogDirsResponse {
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	for _, dir := range req.Dirs {
		for _, t := range dir.Topics {
			out := kmsg.NewAlterReplicaLogDirsResponseTopic()
			out.Topic = t.Topic
			for _, n := range t.Partitions {
				p := kmsg.NewAlterReplicaLogDirsResponseTopicPartition()
				p.Partition = n
				p.ErrorCode = codeOf(dir.Dir, t.Topic, n)
				out.Partitions = append(out.Partitions, p)
			}
			resp.Topics = append(resp.Topics, out)
		}
	}
	return resp
}

// moveTo returns nil if the replica is already in dir, and otherwise why it cannot move there.
func (a *storageAPI) moveTo(img *metadata.Image, dir, topic string, partition int32) error {
	if only := a.replicas.LogDirPath(); filepath.Clean(dir) != only {
		return protocol.Errorf(protocol.LogDirNotFound, "this broker has no log directory %s, only %s", dir, only)
	}
	if t, ok := img.Topic(topic); ok {
		_, err := a.replicas.Partition(t.ID, partition)
		if err == nil || protocol.CodeOf(err) == protocol.KafkaStorageError {
			return err
		}
	}
	return protocol.Errorf(protocol.ReplicaNotAvailable, "no replica of %s-%d on this broker", topic, partition)
}
