package io.skep.daemon.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OwnerUnitsTest {
    @ParameterizedTest
    @CsvSource({
        "/usr/bin/docker compose -f /srv/a.yaml up -d, active, true",
        "/usr/local/bin/docker-compose up, inactive, true",
        "/usr/bin/docker run --rm --name dns dns, active, true",
        "/usr/bin/docker run --rm restic backup, inactive, false",
        "/usr/bin/docker compose exec db pg_dump, inactive, false",
        "/usr/sbin/dockerd -H fd://, active, false"
    })
    void selectsTheServicesThatStartApps(String command, String state, boolean selected) {
        String shown = """
                ExecStart={ path=/bin/x ; argv[]=%s ; ignore_errors=no ; start_time=[n/a] }
                Id=app.service
                ActiveState=%s

                Id=other.service
                ActiveState=active""".formatted(command, state);

        assertThat(OwnerUnits.select(shown)).isEqualTo(selected ? List.of("app.service") : List.of());
    }
}
