package io.skep.task.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.engine.record.Config;
import java.util.Map;
import org.junit.jupiter.api.Test;

class KeyReadersTest {
    private final Config.Builder container = Config.newBuilder();

    @Test
    void everyoneReadsTheKeysOfOtherApps() {
        container.setUser("1883").addEnv("POSTGRES_HOST=postgres");
        assertThat(KeyReaders.of(container.build(), Map.of("mosquitto", 1883L), false))
                .isEmpty();
    }

    @Test
    void listsEachUserThatAnImageWithPostgresMaySwitchTo() {
        container.addEnv("PUID=1234").addEnv("PORT=5432").addEntrypoint("gosu").addCmd("4321");
        assertThat(KeyReaders.of(container.build(), Map.of("postgres", 70L, "nginx", 10_001L), false))
                .contains(70L, 10_001L, 1234L, 4321L)
                .doesNotContain(5432L)
                .isSorted();
    }

    @Test
    void recognizesPostgresWithoutItsUser() {
        container.setUser("1000620000:0").addEnv("PATH=/opt/postgresql/bin:/bin");
        assertThat(KeyReaders.of(container.build(), Map.of(), false)).contains(1_000_620_000L);
    }
}
