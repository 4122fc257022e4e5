package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.time.Instant;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Restores that cannot simply take the last backup: it has the damage, or the machine lacks something. */
class HinderedRecoveryTest {
    private final ShopServer shop = new ShopServer("hinder");

    @AfterEach
    void close() {
        shop.close();
    }

    @Test
    void takesAnEarlierTimeAndNamesAMissingDiskAndDevice() {
        LabHost lost = shop.startEmpty();
        lost.load(shop.lab.image());
        // Each host has mounts of its own, so the next one has neither.
        String mountDisk = "mkdir -p %1$s; mount -t tmpfs disk %1$s".formatted(shop.project);
        String attachDevice = "mount -t tmpfs devices /dev/shm; mknod /dev/shm/radio c 1 5";
        lost.exec("sh", "-ec", mountDisk + "; " + attachDevice + "; mkdir " + shop.project + "/data")
                .expect();
        shop.sh(lost, """
                docker run --detach --name radio --restart always --stop-signal KILL --device /dev/shm/radio:/dev/radio --volume %s/data:/data bb:1 sleep 1d
                docker exec radio sh -c 'echo sound >/data/state'
                skep app policy %s approved; skep backup configure --repository $RESTIC_REPOSITORY""".formatted(shop.project, lost.name()));
        Await.untilPrints(() -> lost.skep("app", "ls"), "radio");
        shop.sh(lost, "skep backup run");
        Instant beforeDamage = Instant.now();
        shop.sh(lost, "docker exec radio sh -c 'echo broken >/data/state'; skep backup run");

        LabHost fresh = shop.replace(lost);
        String recover = "skep recover --yes --repository $RESTIC_REPOSITORY --at " + beforeDamage;
        assertThat(shop.attempt(fresh, recover).out())
                .contains("the disk at " + shop.project, "the device /dev/shm/radio", "not all of its apps answer");
        assertThat(fresh.docker("ps", "--all", "--quiet").expect()).isEmpty();

        fresh.exec("sh", "-ec", mountDisk + "; " + attachDevice).expect();
        assertThat(shop.sh(fresh, recover)).contains("All apps in the backup answer");
        assertThat(shop.sh(fresh, "docker exec radio cat /data/state")).isEqualTo("sound");
    }

    @Test
    void replacesAWorkerWithoutWaitingForIt() {
        LabHost manager = shop.lab.add(1);
        LabHost worker = shop.lab.add(3);
        manager.startWithContainers();
        worker.startWithContainers();
        LabSwarm swarm = new LabSwarm(shop.lab);
        swarm.init(manager);
        swarm.join(worker, "worker");
        worker.load(shop.lab.image());
        shop.sh(worker, """
                docker run --detach --name sensor --restart always --stop-signal KILL --volume readings:/data bb:1 sleep 1d
                docker exec sensor sh -c 'echo saved >/data/state'""");
        Await.untilPrints(() -> manager.skep("app", "ls"), "sensor");
        shop.sh(
                manager,
                "skep app policy " + worker.name()
                        + " approved; skep backup configure --repository $RESTIC_REPOSITORY; skep backup run");
        worker.powerOff();

        LabHost fresh = shop.replace(manager);
        assertThat(shop.sh(fresh, "skep recover --yes --repository $RESTIC_REPOSITORY --replace " + worker.name()))
                .contains("All apps in the backup answer");
        assertThat(shop.sh(fresh, "docker exec sensor cat /data/state")).isEqualTo("saved");
    }

    @Test
    void aFailedRestoreHoldsItsDataUntilTheOwnerReleasesIt() {
        LabHost host = shop.startEmpty();
        host.load(shop.lab.image());
        shop.sh(host, """
                ip link add lan type veth peer name switch; ip link set lan up
                docker network create --driver macvlan --opt parent=lan --subnet 192.0.2.0/24 lan
                docker run --detach --name sensor --restart always --stop-signal KILL --network lan --volume readings:/data bb:1 sleep 1d
                docker exec sensor sh -c 'echo saved >/data/state'
                skep app policy %s approved; skep backup configure --repository $RESTIC_REPOSITORY""".formatted(host.name()));
        Await.untilPrints(() -> host.skep("app", "ls"), "sensor");
        shop.sh(host, "skep backup run; docker rm --force sensor; docker network rm lan; ip link delete lan");

        assertThat(shop.attempt(host, "skep app restore sensor --yes").out())
                .contains("failed to create network lan", "stays stopped");
        String read = "docker run --rm --volume readings:/data bb:1 cat /data/state";
        assertThat(shop.attempt(host, read).out()).contains("skep app restore --release sensor");

        assertThat(shop.sh(host, "skep app restore --release sensor")).contains("Released sensor");
        assertThat(shop.sh(host, read)).isEqualTo("saved");
    }
}
