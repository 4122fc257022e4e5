/** The dry runs, builds and deployments of stacks. */
@NullMarked
package io.skep.apitypes.stack;

import org.jspecify.annotations.NullMarked;
