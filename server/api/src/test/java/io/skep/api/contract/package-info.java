/** The files of a recorded contract; see docs/internals/testing.md#compatibility. */
@NullMarked
package io.skep.api.contract;

import org.jspecify.annotations.NullMarked;
