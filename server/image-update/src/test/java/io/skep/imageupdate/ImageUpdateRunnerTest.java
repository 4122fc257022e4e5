package io.skep.imageupdate;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.image.RegistrySettings;
import io.skep.control.model.CommandException;
import io.skep.manager.runner.FakeManager;
import io.skep.manager.runner.RunnerTestContext;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.ImageWatch;
import io.skep.wire.ServiceSpec;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
final class ImageUpdateRunnerTest {
    private final RunnerTestContext context = new RunnerTestContext();
    private final FakeManager manager = context.manager;
    private PublishingRegistry registry;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException, InterruptedException {
        context.host.add(new ImageUpdateRunner(RegistrySettings.DEFAULT, Map.of()));
        registry = new PublishingRegistry(directory);
        ServiceSpec.Builder spec = ServiceSpec.newBuilder();
        spec.getAnnotationsBuilder()
                .setName("web")
                .putLabels("io.skep.update", "notify")
                .putLabels("io.skep.update.interval", "1h");
        spec.getTaskBuilder().getContainerBuilder().setImage(registry.publish("app", "stable", "amd64"));
        Command.Builder command = Command.newBuilder();
        command.getCreateServiceBuilder().setSpec(spec);
        var _ = manager.execute(command.build());
    }

    @AfterEach
    void stop() throws IOException, InterruptedException {
        context.stop();
        registry.close();
    }

    @Test
    void onlyTheLeaderChecksAndANewOneKeepsTheSchedule() throws InterruptedException {
        manager.follow();
        context.tick();
        assertThat(registry.requests).isEmpty();
        manager.lead();
        context.tick();
        assertThat(registry.requests).isNotEmpty();

        registry.requests.clear();
        manager.follow();
        context.tick();
        assertThat(manager.threads()).isEmpty();
        manager.lead();
        context.run(ofMinutes(1));
        assertThat(registry.requests).isEmpty();
        manager.advance(ofHours(2));
        context.tick();
        assertThat(registry.requests).isNotEmpty();
    }

    @Test
    void theThreadEndsWithTheLastWatchedService() throws InterruptedException {
        context.tick();
        assertThat(manager.threads()).hasSize(1);
        manager.localState()
                .services()
                .values()
                .forEach(service -> manager.change(transaction -> transaction.remove(Kind.SERVICE, service.getId())));
        context.run(ofSeconds(11));
        assertThat(manager.localState().imageWatches().values()).isEmpty();
        assertThat(manager.threads()).isEmpty();
    }

    @Test
    void aCheckThatCannotBeRecordedIsRetriedAndReported() throws InterruptedException {
        manager.failWrites(new CommandException(CommandException.Code.UNKNOWN, "broken"));
        context.run(ofSeconds(70));
        assertThat(context.failing()).containsExactly("update images");
        manager.failWrites(null);
        context.tick();
        assertThat(manager.localState().imageWatches().values()).singleElement().matches(ImageWatch::hasCheck);
    }
}
