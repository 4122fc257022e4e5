package io.skep.task.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.engine.container.TestEngine;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord.Data;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
@Tag("privileged")
final class TaskVolumesTest {
    @Test
    void onlyANewVolumeTakesACopyOfAnotherGenerationAndOnlyAnEmptyOne() throws Exception {
        try (TestEngine engine = new TestEngine()) {
            TaskVolumes volumes = new TaskVolumes(engine::volumes, engine::containers);
            Volume volume = engine.volumes()
                    .create(CreateVolume.newBuilder().setName("db").build());
            volumes.mark(claim(1, Data.NEW));

            assertThatThrownBy(() -> volumes.mark(claim(2, Data.ESTABLISHED)))
                    .hasMessageContaining("this node has generation 1");
            volumes.mark(claim(2, Data.NEW));
            assertThat(VolumeGeneration.of(volume)).isEqualTo(new VolumeGeneration("uid", 2));

            Files.writeString(Path.of(volume.getMountpoint(), "rows"), "released");
            assertThatThrownBy(() -> volumes.mark(claim(3, Data.NEW)))
                    .hasMessageContaining("this node has generation 2");
        }
    }

    private static VolumeClaim claim(long generation, Data data) {
        return VolumeClaim.newBuilder()
                .setName("db")
                .setUid("uid")
                .setGeneration(generation)
                .setData(data)
                .build();
    }
}
