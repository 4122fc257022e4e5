package io.skep.e2e.contract;

import io.skep.api.contract.Contract;
import java.io.IOException;
import java.nio.file.Path;

/** Records a session of a release's client and daemon, for {@code bin/record-contract}. */
final class SessionRecorder {
    private SessionRecorder() {}

    /** Takes the release's source tree, and the directory of its contract, which already has {@code api.txt}. */
    public static void main(String[] arguments) throws IOException {
        Path output = Path.of(arguments[1]);
        Contract steps = Contract.read(ContractSession.HOME.resolve("testing/contract/inputs/session.txt"));
        Contract recorded = new Contract();
        try (ContractSession session = new ContractSession("rec", Path.of(arguments[0]))) {
            ExchangeSamples samples = new ExchangeSamples(Contract.read(output.resolve("api.txt")), session.state());
            Path daemon = session.start();
            Path socket = session.state().resolve("recorder.sock");
            try (var _ = new RecordingProxy(socket, daemon, samples)) {
                for (Contract.Subject step : steps.subjects()) {
                    ContractSession.Outcome outcome = session.run(step.name(), socket);
                    System.out.printf(
                            "%s%n  %.200s%n", step.name(), outcome.output().replace('\n', ' '));
                    recorded.add(step.name(), outcome.facts());
                }
            }
            recorded.write(output.resolve("session.txt"));
            samples.write(output.resolve("exchanges.jsonl"));
        }
    }
}
