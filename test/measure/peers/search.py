"""A grid search: 60 short fits on 16 MB.

Trees use one thread, and give the same scores everywhere.
"""

import joblib
from sklearn.datasets import make_classification
from sklearn.model_selection import GridSearchCV
from sklearn.tree import DecisionTreeClassifier

GRID = {"max_depth": [3, 4, 5, 6], "max_features": [2, 3, 4]}
DATA = make_classification(
    n_samples=20_000, n_features=100, n_informative=50, random_state=0
)


def scores(backend: dict[str, object]) -> list[float]:
    search = GridSearchCV(
        DecisionTreeClassifier(random_state=0),
        GRID,
        n_jobs=-1,
        refit=False,
        error_score="raise",
    )
    with joblib.parallel_config(**backend):
        return list(search.fit(*DATA).cv_results_["mean_test_score"])
