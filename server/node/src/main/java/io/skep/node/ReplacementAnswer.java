package io.skep.node;

import io.skep.agent.exec.TaskExecutor;
import io.skep.backup.run.TakeoverFence;
import io.skep.common.NodeCondition;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * What a manager has learned about its replacement, from the other nodes and from the repository. Its containers start
 * once both have been asked in vain. Thread-safe.
 */
final class ReplacementAnswer {
    private final NodeSettings settings;
    private boolean nodesAsked;
    private boolean repositoryAsked;
    private boolean yields;
    private TakeoverFence.@Nullable Replacement recorded;

    ReplacementAnswer(NodeSettings settings) {
        this.settings = settings;
    }

    synchronized void nodesAsked() {
        nodesAsked = true;
        openIfAnswered();
    }

    synchronized void repositoryAsked() {
        repositoryAsked = true;
        openIfAnswered();
    }

    private void openIfAnswered() {
        if (nodesAsked && repositoryAsked && !yields && recorded == null) {
            tell(Optional.empty());
        }
    }

    /** The claims of the successor end this. */
    synchronized void replacedByNode() {
        yields = true;
        tell(Optional.of(
                "another node has taken over, and this one is rejoining as its worker; try again in a moment"));
    }

    synchronized void replacedInRepository(TakeoverFence.Replacement replacement) {
        if (yields) {
            return;
        }
        recorded = replacement;
        NodeCondition condition = new NodeCondition(
                NodeCondition.Type.REPLACED,
                "",
                replacement.text() + ", so this one starts no container",
                replacement.fix());
        tell(Optional.of(condition.text()));
        settings.conditions().raise(condition);
    }

    synchronized Optional<TakeoverFence.Replacement> recorded() {
        return Optional.ofNullable(recorded);
    }

    private void tell(Optional<String> reason) {
        TaskExecutor executor = settings.executor();
        if (executor != null) {
            executor.setReplaced(reason);
        }
    }

    void clearCondition() {
        settings.conditions().clear(NodeCondition.Type.REPLACED, "");
    }
}
