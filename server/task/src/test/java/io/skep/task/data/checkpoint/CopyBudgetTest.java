package io.skep.task.data.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.skep.engine.copy.TreeSize;
import org.junit.jupiter.api.Test;

final class CopyBudgetTest {
    @Test
    void theSmallestVolumesShareTheBudget() {
        CopyBudget budget = new CopyBudget();
        budget.add("uploads", new TreeSize(700 << 20, 10), Long.MAX_VALUE);
        budget.add("database", new TreeSize(600 << 20, 10), Long.MAX_VALUE);
        budget.add("thumbnails", new TreeSize(1 << 20, CopyBudget.FILES_MAX + 1), Long.MAX_VALUE);
        budget.add("crowded", new TreeSize(2 << 20, 1), 3 << 20);

        assertThatExceptionOfType(CopyBudget.UncopiedException.class)
                .isThrownBy(budget::require)
                .satisfies(e -> assertThat(e.reasons()).containsOnlyKeys("uploads", "thumbnails", "crowded"));
    }
}
