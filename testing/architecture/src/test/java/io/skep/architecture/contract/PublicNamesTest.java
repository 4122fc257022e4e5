package io.skep.architecture.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.contract.Contract;
import io.skep.api.contract.Differences;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

class PublicNamesTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();

    @Test
    void keepsTheNamesAndTypesOfEachRelease() throws Exception {
        Contract current = PublicNames.describe(ROOT, ROOT.resolve("testing/contract/inputs"));
        for (Path release : Contract.releases(ROOT)) {
            assertThat(Differences.promises(release, "names.txt").missingFrom(current))
                    .as("%s: %s", release.getFileName(), Contract.ADVICE)
                    .isEmpty();
        }
    }

    @Test
    void onlyAnOptionalAdditionKeepsACommand() {
        Contract released = command(port());

        assertThat(released.missingFrom(command(port(), OptionSpec.builder("--quiet"))))
                .isEmpty();
        assertThat(released.missingFrom(command())).containsExactly("up: --port integer, arity 1");
        assertThat(released.missingFrom(command(port().type(Duration.class))))
                .containsExactly("up: --port integer, arity 1");
        assertThat(released.missingFrom(command(port().required(true)))).containsExactly("up: requires []");
        assertThat(released.missingFrom(new Contract())).containsExactly("up");
    }

    /** A script whose list of names is empty was stopped by the usage error, and would now act on a default. */
    @Test
    void anArgumentMayBecomeNeitherOptionalNorRequired() {
        assertThat(withNames("1..*").missingFrom(withNames("0..*"))).contains("up: requires [argument 0]");
        assertThat(withNames("0..*").missingFrom(withNames("1..*"))).contains("up: requires []");
        assertThat(withNames("1..*").missingFrom(command()))
                .containsExactly("up: argument 0 string, arity 1..*, repeatable", "up: requires [argument 0]");
    }

    private static Contract withNames(String arity) {
        CommandSpec command = CommandSpec.create()
                .addPositional(PositionalParamSpec.builder()
                        .index("0..*")
                        .type(String[].class)
                        .arity(arity)
                        .required(arity.startsWith("1"))
                        .build());
        Contract contract = new Contract();
        CommandFacts.add(contract, "up", new CommandLine(command));
        return contract;
    }

    private static OptionSpec.Builder port() {
        return OptionSpec.builder("--port").type(int.class);
    }

    private static Contract command(OptionSpec.Builder... options) {
        CommandSpec command = CommandSpec.create();
        Stream.of(options).forEach(option -> command.addOption(option.build()));
        Contract contract = new Contract();
        CommandFacts.add(contract, "up", new CommandLine(command));
        return contract;
    }
}
