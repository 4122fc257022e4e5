/** Exports, compares and deploys stacks for the dashboard's editor. */
@NullMarked
package io.skep.dashboard.stack;

import org.jspecify.annotations.NullMarked;
