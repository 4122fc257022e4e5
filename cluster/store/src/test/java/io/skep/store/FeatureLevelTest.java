package io.skep.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.common.SupportedReleases;
import io.skep.wire.Cluster;
import io.skep.wire.LogEntry;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Instant;
import org.junit.jupiter.api.Test;

final class FeatureLevelTest {
    private static Transaction raise(int level) {
        Transaction transaction = new Transaction(ClusterState.empty(), Instant.EPOCH);
        transaction.put(
                Kind.CLUSTER,
                Cluster.newBuilder().setId("cluster").setFeatureLevel(level).build());
        return transaction;
    }

    private static Store replayed(int level) {
        Store store = new Store();
        ByteString entry = LogEntry.newBuilder()
                .addTransactions(raise(level).toLog())
                .build()
                .toByteString();
        store.apply(1, entry);
        return store;
    }

    private static ClusterState restored(int level) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        SnapshotCodec.write(raise(level).commit(), out);
        return SnapshotCodec.read(new ByteArrayInputStream(out.toByteArray()));
    }

    @Test
    void theLevelInUseSurvivesLogAndSnapshot() throws IOException {
        for (int level = 1; level <= SupportedReleases.LEVEL; level++) {
            assertThat(FeatureLevel.inUse(replayed(level).state())).isEqualTo(level);
            assertThat(FeatureLevel.inUse(restored(level))).isEqualTo(level);
        }
    }

    @Test
    void rejectsDataOfNewerLevel() {
        int newer = SupportedReleases.LEVEL + 1;

        assertThatThrownBy(() -> replayed(newer)).hasMessageContaining("the cluster uses feature level " + newer);
        assertThatThrownBy(() -> restored(newer)).hasMessageContaining("the cluster uses feature level " + newer);
    }
}
