package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.LabHost;
import java.io.IOException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * A stack with a built image is backed up under writes. It is tried, returned to its backup, and lost with its sources.
 */
class WholeAppRestoreTest {
    private final ShopServer shop = new ShopServer("whole");

    @AfterEach
    void close() {
        shop.close();
    }

    @Test
    void bringsBackImagesFilesAndTheDataOfOneMoment() throws IOException {
        LabHost lost = shop.start();
        shop.sh(lost, "cd apps/shop; skep compose up -d");
        assertThat(ShopServer.page(lost, "hush-4711")).isEqualTo("hush-4711 0 0 0");
        String files = shop.sh(lost, ShopServer.DESCRIBE);

        shop.sh(lost, "skep backup configure --repository $RESTIC_REPOSITORY");
        assertThat(lost.skep("backup", "status").out()).containsPattern("shop +never .* everything");
        int before = shop.uploads(lost);
        assertThat(shop.sh(lost, "skep backup run; skep backup check; skep backup status"))
                .containsPattern("shop +20.* never +the changes since then")
                .doesNotContain("Missing", "several moments");
        int after = shop.uploads(lost);
        assertThat(shop.sh(lost, "restic --no-cache dump --tag app-files=shop latest files.age"))
                .startsWith("age-encryption.org")
                .doesNotContain("hush");

        String running = lost.docker("ps", "--quiet").expect();
        assertThat(shop.sh(lost, "skep backup drill shop; skep backup status"))
                .contains("shop started from its backup")
                .doesNotContainPattern("shop .* never");
        assertThat(lost.docker("ps", "--quiet").expect()).isEqualTo(running);

        shop.sh(
                lost,
                "cd apps/shop; echo GREETING=broken >.env; echo 'ENV VERSION=2' >>web/Dockerfile; skep compose up -d --build");
        ShopServer.page(lost, "broken");
        assertThat(shop.sh(lost, "skep app restore shop --yes")).doesNotContain("WARNING");
        assertThat(ShopServer.rowsAtStart(lost)).isBetween(before + 1, after);
        assertThat(shop.sh(lost, "skep exec -T shop_web env")).doesNotContain("VERSION=2");
        assertThat(shop.sh(lost, ShopServer.DESCRIBE)).isEqualTo(files);

        LabHost fresh = shop.replace(lost);
        String restore = "skep recover --yes --repository $RESTIC_REPOSITORY --advertise-addr %s --replace %s=%s"
                .formatted(fresh.address(), lost.name(), fresh.name());
        assertThat(shop.sh(fresh, restore)).doesNotContain("WARNING");

        assertThat(ShopServer.rowsAtStart(fresh)).isBetween(before + 1, after);
        assertThat(shop.sh(fresh, ShopServer.DESCRIBE)).isEqualTo(files);
        String containers = fresh.docker("ps", "--quiet").expect();
        assertThat(shop.sh(fresh, restore)).doesNotContain("Restored", "WARNING");
        shop.sh(fresh, "cd apps/shop; skep compose up -d");
        assertThat(fresh.docker("ps", "--quiet").expect()).isEqualTo(containers);
        assertThat(shop.sh(fresh, "skep backup run shop_pg; skep backup status"))
                .contains("shop has several moments", "was backed up alone");
    }
}
