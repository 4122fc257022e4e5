package io.skep.control.network.exposure;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import io.skep.control.ControlFixtures;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.command.CommandHandler;
import io.skep.control.command.CommandWidenings;
import io.skep.control.model.CommandException;
import io.skep.control.model.StackUpdates;
import io.skep.control.network.exposure.Audience.Zone;
import io.skep.property.Property;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.Service;
import io.skep.wire.UpdateServiceRequest;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A restriction outlasts what happens to its service. {@link RoutedStack} explains the notation. */
final class SuccessionsTest {
    private static final ApiCaller OPERATOR =
            ApiCaller.newBuilder().setName("olga").build();
    private static final List<String> SERVICES = List.of("web", "renamed");
    private static final List<String> VERSIONS = List.of(
            "login=anna",
            "login=anna host=b.org",
            "login=all",
            "login=none",
            "login=anna x.path=/x x.login=none",
            "8080:80",
            "127.0.0.1:8080:80",
            "-");

    private final RoutedStack stack = new RoutedStack();

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            login=all         | web     | 8080:80    | port 8080/tcp of service shop_web opens
            login=all         | renamed | 8080:80    | port 8080/tcp of service shop_renamed opens
            login=all         | renamed | login=none | https://a.org opens
            127.0.0.1:8080:80 | renamed | 8080:80    | port 8080/tcp of service shop_renamed opens
            login=all         | renamed | login=all  | ''
            8080:80           | renamed | login=none | ''
            """)
    void aSuccessorIsComparedWithTheServiceThatItReplaces(String first, String name, String next, String warning) {
        for (List<String> between :
                List.of(List.<String>of(), List.of("remove"), List.of("-"), List.of("-", "remove"))) {
            RoutedStack each = new RoutedStack();
            each.deploy("app:1", first);
            for (String step : between) {
                each.run(step.equals("remove") ? removal(each) : deployment(each, "web", step));
                each.finish();
            }
            each.run(deployment(each, name, next));

            assertThat(String.join("", each.finish().getWideningsList()).replaceFirst("(?<= opens).*", ""))
                    .as("%s", between)
                    .isEqualTo(warning);
            each.run(removal(each));
            each.run(deployment(each, name, next));
            assertThat(each.finish().getWideningsList()).as("once confirmed").isEmpty();
        }
    }

    @Test
    void anotherProgramTakesTheRestrictionsOfNone() {
        stack.deploy("app:1", "login=all");
        stack.run(removal(stack));
        Command.Builder command = deployment(stack, "other", "8080:80");
        command.getChangeStackUpdateBuilder()
                .getStartBuilder()
                .getServicesBuilder(0)
                .getTaskBuilder()
                .getContainerBuilder()
                .setImage("other:1");
        stack.run(command);

        assertThat(stack.finish().getWideningsList()).isEmpty();
    }

    /** The administrator declines each warning, and the operator has a grant for every name. */
    @Property(tries = 40)
    void nobodyGetsFurtherThanAnAdministratorHasConfirmed(long seed) {
        Random random = new Random(seed);
        RoutedStack app = new RoutedStack();
        Command.Builder access = Command.newBuilder();
        access.getUpdateAccessBuilder()
                .getGrantBuilder()
                .setSubject("olga")
                .setRole(AccessRule.Role.OPERATOR)
                .addStacks("shop")
                .addAllAllowed(List.of("name:a.org", "name:b.org"));
        app.run(access);
        access.getUpdateAccessBuilder().setEnabled(true);
        app.run(access);
        app.deploy("app:1", "8080:80");
        app.deploy("app:1", "login=anna");

        List<String> steps = new ArrayList<>();
        for (int step = 0; step < 12; step++) {
            Command.Builder command = action(app, random);
            if (random.nextBoolean()) {
                steps.add("operator: "
                        + TextFormat.printer().emittingSingleLine(true).printToString(command)
                        + app.cluster.rejection(command.setCaller(OPERATOR)));
            } else if (isQuiet(app, command.build())) {
                steps.add("administrator: "
                        + TextFormat.printer().emittingSingleLine(true).printToString(command));
                app.run(command);
            }
            app.finish();

            assertThat(Exposure.of(app.state()).entrances())
                    .as("%s", steps)
                    .noneMatch(entrance -> entrance.audience().admits(Zone.LAN, null)
                            || entrance.audience().admits(Zone.LAN, "guest"));
        }
    }

    private static boolean isQuiet(RoutedStack app, Command command) {
        Instant now = Instant.EPOCH;
        Transaction scratch = new Transaction(app.state(), now);
        try {
            CommandResult result = new CommandHandler(
                            ControlFixtures.ids(7), new NodeLiveness(app.state(), now), List::of)
                    .handleForDryRun(scratch, now, command);
            return !CommandWidenings.arePossible(app.state(), command)
                    || CommandWidenings.of(app.state(), scratch.state(), command, result)
                            .isEmpty();
        } catch (CommandException _) {
            return false;
        }
    }

    private static Command.Builder action(RoutedStack app, Random random) {
        String name = SERVICES.get(random.nextInt(SERVICES.size()));
        String version = VERSIONS.get(random.nextInt(VERSIONS.size()));
        Service service =
                StackUpdates.services(app.state(), "shop").stream().findFirst().orElse(null);
        Command.Builder command = Command.newBuilder();
        int kind = random.nextInt(5);
        if (kind == 0) {
            return deployment(app, name, version);
        } else if (service == null) {
            command.getCreateServiceBuilder().setSpec(RoutedStack.spec(name, "app:1", version));
        } else if (kind == 1) {
            return removal(app);
        } else if (kind == 2) {
            command.getChangeStackUpdateBuilder()
                    .setStack("shop")
                    .getRollBackBuilder()
                    .setSpecsOnly(true)
                    .setTo(1 + random.nextInt(4));
        } else {
            command.getUpdateServiceBuilder()
                    .setServiceId(service.getId())
                    .setServiceVersion(service.getMeta().getVersion())
                    .setSpec(RoutedStack.spec(
                            DisplayFormat.serviceName(service).substring("shop_".length()), "app:1", version))
                    .setRollback(
                            kind == 3 ? UpdateServiceRequest.Rollback.PREVIOUS : UpdateServiceRequest.Rollback.NONE);
        }
        return command;
    }

    private static Command.Builder deployment(RoutedStack app, String name, String words) {
        Command.Builder command = Command.newBuilder();
        command.getChangeStackUpdateBuilder()
                .setStack("shop")
                .getStartBuilder()
                .setPlain(true)
                .addServices(RoutedStack.spec(name, "app:1", words))
                .addAllRemoveServices(StackUpdates.services(app.state(), "shop").stream()
                        .map(DisplayFormat::serviceName)
                        .filter(other -> !other.equals("shop_" + name))
                        .toList());
        return command;
    }

    private static Command.Builder removal(RoutedStack app) {
        Command.Builder command = Command.newBuilder();
        command.getRemoveServiceBuilder()
                .setServiceId(
                        StackUpdates.services(app.state(), "shop").getFirst().getId());
        return command;
    }
}
