package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.engine.record.ContainerRecord;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ContainerRecordStoreTest {
    @ParameterizedTest
    @CsvSource({"false, new", "true, old"})
    void anInterruptDropsAChangeOnlyIfTheEngineHasStopped(boolean stopped, String stored, @TempDir Path directory)
            throws IOException {
        ContainerRecordStore store = new ContainerRecordStore(directory);
        ContainerRecord.Builder record = ContainerRecord.newBuilder().setId("a");
        store.save(record.setName("old").build());
        Thread.currentThread().interrupt();
        try {
            store.saveUnlessStopped(record.setName("new").build(), () -> stopped);
        } finally {
            assertThat(Thread.interrupted()).isTrue();
        }
        assertThat(store.read("a").getName()).isEqualTo(stored);
    }
}
