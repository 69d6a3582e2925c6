"""Reports and traces, and their forms: text, JSON, JUnit, annotations, the viewer and exports."""
