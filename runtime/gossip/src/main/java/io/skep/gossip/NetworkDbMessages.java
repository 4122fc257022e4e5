package io.skep.gossip;

import com.google.protobuf.ByteString;
import io.skep.gossip.wire.BulkSyncMessage;
import io.skep.gossip.wire.Checksums;
import io.skep.gossip.wire.CompoundMessage;
import io.skep.gossip.wire.GossipMessage;
import io.skep.gossip.wire.MessageType;
import io.skep.gossip.wire.NetworkEntry;
import io.skep.gossip.wire.NetworkEvent;
import io.skep.gossip.wire.NetworkPushPull;
import io.skep.gossip.wire.NodeEvent;
import io.skep.gossip.wire.Noted;
import io.skep.gossip.wire.TableEvent;
import java.util.List;

/** Encodes the messages of {@link NetworkDb}. */
final class NetworkDbMessages {
    private NetworkDbMessages() {}

    static ByteString of(NodeEvent.Type type, long time, String node) {
        NodeEvent event = NodeEvent.newBuilder()
                .setType(type)
                .setLTime(time)
                .setNodeName(node)
                .build();
        return message(MessageType.NODE_EVENT, event.toByteString());
    }

    /** Encodes a network join or leave event. */
    static ByteString of(String node, String networkId, NetworkDbPeer.Attachment attachment) {
        NetworkEvent event = NetworkEvent.newBuilder()
                .setType(attachment.leaving() ? NetworkEvent.Type.LEAVE : NetworkEvent.Type.JOIN)
                .setLTime(attachment.time())
                .setNodeName(node)
                .setNetworkId(networkId)
                .build();
        return message(MessageType.NETWORK_EVENT, event.toByteString());
    }

    static NetworkEntry entry(String node, String networkId, NetworkDbPeer.Attachment attachment) {
        return NetworkEntry.newBuilder()
                .setNetworkId(networkId)
                .setLTime(attachment.time())
                .setNodeName(node)
                .setLeaving(attachment.leaving())
                .build();
    }

    /** Encodes an entry as a create event, or a tombstone as a delete event. */
    static ByteString of(String networkId, TableEntry.EntryKey place, TableEntry held, long nowMillis) {
        return of(
                held.isTombstone() ? TableEvent.Type.DELETE : TableEvent.Type.CREATE,
                networkId,
                place,
                held,
                nowMillis);
    }

    static ByteString of(
            TableEvent.Type type, String networkId, TableEntry.EntryKey place, TableEntry held, long nowMillis) {
        TableEvent.Builder event = TableEvent.newBuilder()
                .setType(type)
                .setLTime(held.time())
                .setNodeName(held.owner())
                .setNetworkId(networkId)
                .setTableName(place.table())
                .setKey(place.key())
                .setValue(held.value());
        if (held.isTombstone()) {
            event.setResidualReapTime((int) Math.max(1, (held.reapAtMillis() - nowMillis) / 1000));
        }
        return message(MessageType.TABLE_EVENT, event.build().toByteString());
    }

    static ByteString of(NetworkPushPull state) {
        return message(MessageType.PUSH_PULL, state.toByteString());
    }

    static ByteString of(BulkSyncMessage sync) {
        return message(MessageType.BULK_SYNC, sync.toByteString());
    }

    static ByteString of(Noted noted) {
        return message(MessageType.NOTED, noted.toByteString());
    }

    static ByteString of(Checksums checksums) {
        return message(MessageType.CHECKSUMS, checksums.toByteString());
    }

    static ByteString compound(List<ByteString> messages) {
        CompoundMessage.Builder compound = CompoundMessage.newBuilder();
        messages.forEach(message ->
                compound.addMessages(CompoundMessage.SimpleMessage.newBuilder().setPayload(message)));
        return message(MessageType.COMPOUND, compound.build().toByteString());
    }

    private static ByteString message(MessageType type, ByteString data) {
        return GossipMessage.newBuilder().setType(type).setData(data).build().toByteString();
    }
}
