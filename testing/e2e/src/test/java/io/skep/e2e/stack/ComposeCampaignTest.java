package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.e2e.lab.FailureDiagnostics;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The first steps and the last of one round of {@code bin/trial compose-compare}. */
@ExtendWith(FailureDiagnostics.class)
class ComposeCampaignTest {
    private static final long SEED = 2;
    private static final int STEPS = 10;

    @Test
    void skepDoesWhatComposeDoes() throws IOException, InterruptedException {
        assumeTrue(
                Files.exists(ComposeLab.composeProgram()),
                "Compose comes from conda-forge; put micromamba on the PATH, and run bin/test");
        List<String> steps = new ArrayList<>(ComposeSteps.draw(SEED));
        steps.subList(STEPS, steps.size() - 1).clear();
        try (ComposeLab lab = new ComposeLab("cseed")) {
            lab.start();

            assertThat(new ComposeRound(lab, "shop").play(steps)).isEmpty();
        }
    }
}
