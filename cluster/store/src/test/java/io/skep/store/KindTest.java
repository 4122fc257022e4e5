package io.skep.store;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.Timestamp;
import io.skep.wire.LogChange;
import io.skep.wire.LogEntry;
import io.skep.wire.ObjectKind;
import io.skep.wire.Task;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;

/** Checks that each kind in the wire format is registered and stored. A new kind is covered without a change here. */
final class KindTest {
    private static final Timestamp AT = Timestamp.newBuilder().setSeconds(1000).build();

    @ParameterizedTest
    @EnumSource(
            mode = Mode.EXCLUDE,
            names = {"OBJECT_KIND_UNKNOWN", "UNRECOGNIZED"})
    void kindSurvivesReplaySnapshotAndRemoval(ObjectKind wire) throws IOException {
        assertStored(Kind.of(wire), sample(wire));
    }

    @ParameterizedTest
    @EnumSource(
            mode = Mode.EXCLUDE,
            names = {"REMOVAL", "FEATURE_LEVEL", "KIND_NOT_SET"})
    void objectFieldOfLogChangeHasKindOfSameName(LogChange.KindCase field) {
        FieldDescriptor descriptor = LogChange.getDescriptor().findFieldByNumber(field.getNumber());
        LogChange change = LogChange.newBuilder()
                .setField(descriptor, LogChange.getDefaultInstance().getField(descriptor))
                .build();
        assertThat(Kind.writtenBy(change).wire().name()).isEqualTo("OBJECT_KIND_" + field);
    }

    @Test
    void noKindIsRegisteredTwice() {
        assertThat(Kind.ALL).extracting(Kind::wire).doesNotHaveDuplicates();
        assertThat(Kind.ALL).extracting(Kind::toString).doesNotHaveDuplicates();
    }

    @SuppressWarnings("unchecked")
    private static <T extends Message> void assertStored(Kind<T> kind, Message sample) throws IOException {
        Store follower = new Store();
        List<Event<?>> events = new ArrayList<>();
        follower.watch(commit -> events.addAll(commit.events()));
        Transaction creation = new Transaction(follower.state(), AT);
        T stored = kind.withMeta((T) sample, kind.meta(creation.put(kind, (T) sample)));
        assertThat(kind.meta(stored).getCreatedAt()).isEqualTo(AT);

        replay(creation, follower);
        assertThat(objects(follower.state())).containsExactly(stored);
        assertThat(follower.state().table(kind).get(kind.id(stored))).isEqualTo(stored);

        ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
        follower.snapshot().writeTo(snapshot);
        ClusterState restored = SnapshotCodec.read(new ByteArrayInputStream(snapshot.toByteArray()));
        assertThat(objects(restored)).containsExactly(stored);
        assertThat(restored.table(kind).get(kind.id(stored))).isEqualTo(stored);

        Transaction removal = new Transaction(follower.state(), AT);
        removal.remove(kind, kind.id(stored));
        replay(removal, follower);
        assertThat(objects(follower.state())).isEmpty();
        assertThat(events).containsExactly(new Event<>(kind, null, stored), new Event<>(kind, stored, null));
        assertThat(objects(creation.commit())).as("an earlier state").containsExactly(stored);
    }

    private static void replay(Transaction transaction, Store follower) {
        follower.apply(
                transaction.version(),
                LogEntry.newBuilder()
                        .setBaseVersion(follower.state().version())
                        .setAt(AT)
                        .addTransactions(transaction.toLog())
                        .build()
                        .toByteString());
    }

    private static List<Message> objects(ClusterState state) {
        List<Message> objects = new ArrayList<>();
        Kind.ALL.forEach(kind -> objects.addAll(state.table(kind).values()));
        return objects;
    }

    /** Returns an object of the kind's message type, in which each string field holds its own name. */
    private static Message sample(ObjectKind wire) {
        String name = wire.name().substring("OBJECT_KIND_".length()).toLowerCase(Locale.ROOT);
        Message.Builder object = wire == ObjectKind.OBJECT_KIND_TASK
                ? Task.newBuilder()
                : LogChange.newBuilder()
                        .newBuilderForField(LogChange.getDescriptor().findFieldByName(name));
        for (FieldDescriptor field : object.getDescriptorForType().getFields()) {
            if (field.getType() == FieldDescriptor.Type.STRING && !field.isRepeated()) {
                object.setField(field, field.getName());
            }
        }
        return object.build();
    }
}
