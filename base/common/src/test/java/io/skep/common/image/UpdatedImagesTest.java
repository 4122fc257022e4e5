package io.skep.common.image;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UpdatedImagesTest {
    @ParameterizedTest
    @CsvSource({
        "app:1.2.0, app:1.3.0, true",
        "app:16-alpine, app:17.1, true",
        "app:1.2.3-ls4, app:1.2.3-ls5, true",
        "app:16, app:16.4, false",
        "app:1.3, app:1.2, false",
        "app:latest, app:2, false",
        "other:1, app:2, false"
    })
    void recognizesAnOlderVersion(String image, String other, boolean older) {
        assertThat(UpdatedImages.isOlderVersion(image, other)).isEqualTo(older);
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            # policy, declared before, declared, running, kept
            patch,  app:1.2.3, app:1.2.3, app:1.2.7@sha256:a, true
            notify, app:1.2.3, app:1.2.3, app:1.3.0@sha256:a, true
            patch,  app:1.2.3, app:1.2.4, app:1.2.7@sha256:a, true
            digest, docker.io/library/app, docker.io/library/app, app:latest@sha256:a, true
            patch,  app:1.2.3-ls45, app:1.2.3-ls45, app:1.2.3-ls46@sha256:a, true
            minor,  app:2026.12.1, app:2026.12.1, app:2027.1.0@sha256:a, true
            minor,  app:2026-08-10, app:2026-09-01, app:2027-01-05@sha256:a, true
            patch,  app:2.0.0-rc1, app:2.0.0-rc1, app:2.0.0@sha256:a, true
            minor,  app:1.2.3-ls45, app:1.2.3-ls44, app:1.2.3-ls46@sha256:a, false
            notify, app,       app,       app:latest@sha256:a, false
            patch,  app:1.2.3, app:1.2.2, app:1.2.7@sha256:a, false
            patch,  app:1.2.3, app:2.0.0, app:1.2.7@sha256:a, false
            patch,  app:1.2.3, app:1.2.3, other:1.2.7,        false
            patch,  '',        app:1.2.3, '',                 false
            '',     app:1.2.3, app:1.2.3, app:1.2.7@sha256:a, false
            """)
    void aDeploymentKeepsUpdatesUnlessTheFileAsksForAnotherImage(
            String policy, String before, String declared, String running, boolean kept) {
        assertThat(UpdatedImages.keeps(policy, before, declared, running)).isEqualTo(kept);
    }
}
