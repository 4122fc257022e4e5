/** Findings and reasons for waiting, with their stable codes. */
@NullMarked
package io.skep.apitypes.finding;

import org.jspecify.annotations.NullMarked;
