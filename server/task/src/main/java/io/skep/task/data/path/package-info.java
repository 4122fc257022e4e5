/**
 * Checks a host path's disk and files, stages copies of it, and replaces it while keeping the former files.
 *
 * <p>Start with {@link HostPathCheck}, {@link HostPathCheckpoints} and {@link PathSwap}.
 */
@NullMarked
package io.skep.task.data.path;

import org.jspecify.annotations.NullMarked;
